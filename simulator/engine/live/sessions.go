package live

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine/clients"
)

// openSessions has a server beside each node open its clients' sessions, and keep them until its machine goes off.
func (p *play) openSessions(ctx context.Context) error {
	if p.plan.Sessions.Each == 0 {
		return nil
	}
	return p.each(func(n *node) (err error) {
		n.clientsGone, err = clients.Open(ctx, p.plan, n.index, n.api(), &p.running)
		return err
	})
}

// release is an order to release the session of a node's client.
type release struct {
	at            time.Time
	owner, client int
}

// followReleases reads which sessions this process is to release, until ctx ends.
func (l *life) followReleases(ctx context.Context) {
	if l.node.play.plan.Sessions.Each == 0 {
		return
	}
	l.node.play.running.Go(func() {
		err := l.node.api().SessionEvents(ctx, l.epoch+"-0", l.takeRelease)
		if errors.Is(err, errHole) {
			l.node.play.fail(err)
		}
	})
}

func (l *life) takeRelease(ev httpapi.SessionEvent) error {
	if !strings.HasPrefix(ev.EventID, l.epoch+"-") {
		return errOver // this is the next process already
	}
	if ev.Kind == httpapi.SessionEventsLost {
		return fmt.Errorf("%w: %s dropped %d session events", errHole, l.node.name(), ev.Lost)
	}
	if owner, client, ok := clients.Of(ev.ID); ok && ev.Yours {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.released = append(l.released, release{ev.At, owner, client})
	}
	return nil
}
