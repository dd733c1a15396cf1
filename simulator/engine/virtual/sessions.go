package virtual

import (
	"context"
	"errors"
	"net/http"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/clients"
)

// openSessions has a server beside each node open its clients' sessions, and keep them until its machine goes off.
func (p *play) openSessions(ctx context.Context) error {
	if p.plan.Sessions.Each == 0 {
		return nil
	}
	for _, n := range p.nodes {
		var err error
		if n.clientsGone, err = clients.Open(ctx, p.plan, n.index, client{n}, &p.running); err != nil {
			return err
		}
	}
	return nil
}

// client is that of a node's API.
type client struct{ *node }

// OpenSession implements clients.API.
func (c client) OpenSession(ctx context.Context, s httpapi.SessionRequest) (*httpapi.Session, error) {
	var answer httpapi.Session
	return &answer, c.ask(ctx, http.MethodPost, "/v1/sessions", s, &answer)
}

// BeatSessions implements clients.API. A frozen node hears of no beat.
func (c client) BeatSessions(ctx context.Context, beats httpapi.SessionBeats) ([]string, error) {
	if c.frozen() {
		return nil, errFrozen
	}
	var answer httpapi.SessionsUnknown
	err := c.ask(ctx, http.MethodPost, "/v1/sessions/beat", beats, &answer)
	return answer.Unknown, err
}

var errFrozen = errors.New("the node is frozen")

// frozen says whether a pause holds the node.
func (n *node) frozen() bool {
	n.play.truthMu.RLock()
	defer n.play.truthMu.RUnlock()
	return n.play.truth.Frozen(n.index)
}

// release tells which sessions the node is to release, for as long as ctx and with it this life of the node lasts.
func (n *node) release(ctx context.Context, g *gossip.Node) {
	if n.play.plan.Sessions.Each == 0 {
		return
	}
	n.play.running.Go(func() {
		for next := uint64(1); ; {
			ev, err := g.Sessions().Next(ctx, next)
			if err != nil || ctx.Err() != nil {
				return
			}
			next = ev.ID + 1
			if owner, client, ok := clients.Of(ev.Session.ID); ok && ev.Yours {
				n.play.record(func(rec engine.Recorder, at time.Duration) { rec.Released(at, n.index, owner, client) })
			}
		}
	})
}
