package outbox

import (
	"context"
	"math/rand/v2"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// frame returns our messages as one of memberlist's.
func (o *Outbox) frame(messages [][]byte) []byte {
	if o.cfg.CarryInAcks {
		return wire.EncodeCarried(messages)
	}
	return wire.EncodeUsers(messages)
}

// gossipAlone gossips the waiting testimonies in packets of their own, unless the owner calls Broadcasts. Its goroutine
// runs only while some wait, so an idle node has no further timer.
func (o *Outbox) gossipAlone() {
	if !o.cfg.CarryInAcks || o.testimonies.Len() == 0 || o.gossiping.Swap(true) {
		return
	}
	o.node.Go(func(ctx context.Context) {
		wait.For(ctx, rand.N(o.cfg.GossipInterval))
		for o.gossipRound() && wait.For(ctx, o.cfg.GossipInterval) {
		}
		o.gossiping.Store(false)
		o.gossipAlone() // one may have come after the last round
	})
}

// gossipRound reports whether any testimony was waiting.
func (o *Outbox) gossipRound() (sent bool) {
	var others []membership.Target
	for m := range o.node.View().All() {
		if !m.Local && (m.State == membership.Alive || m.State == membership.Suspect) {
			others = append(others, membership.Target{Name: m.Name, Addr: m.Addr})
		}
	}
	if len(others) == 0 { // use up the transmissions, so that the goroutine ends
		return len(o.testimonies.Take(wire.CarriedOverhead, o.wholeRoom())) > 0
	}
	for _, to := range random.Some(others, o.cfg.GossipNodes) {
		if messages := o.testimonies.Take(wire.CarriedOverhead, o.wholeRoom()); len(messages) > 0 {
			o.node.SendAsEngine(to, o.frame(messages))
			o.share.extra.Add(1)
			sent = true
		}
	}
	return sent
}
