package swim

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// replaceAttempts covers lost packets, and dead messages about the old process that are still being gossiped.
const replaceAttempts = 3

// Replace gives the name of an unreachable or failed member to the process that has announced it from another address.
// memberlist would refuse that process until the old one's timeout, and then miss it until the next state exchange.
// Replace does not block, and does nothing unless the new process answers.
func (d *Detector) Replace(name string, addr netip.AddrPort) {
	d.Go(func(ctx context.Context) {
		for range replaceAttempts {
			old, _ := d.View().Member(name)
			if old.Addr == addr || !old.Unreachable && old.State != membership.Failed {
				return
			}
			if !d.prober.Verify(ctx, membership.Member{Name: name, Addr: addr}).Answered {
				continue
			}
			// Its refutation outranks all gossip about the old process.
			d.Accuse(name, addr, old.Incarnation)
			dead := wire.EncodeDead(name, d.cfg.Name, old.Incarnation)
			if !d.readmit(ctx, membership.Target{Name: name, Addr: addr}, dead) {
				return
			}
		}
	})
}

// followMove makes up for a missed leave of a member that has moved (see Move). Its old address may keep answering, and
// memberlist would then refuse the new one forever. Every state exchange reports the conflict again, so a failed
// attempt is repeated. followMove does not block.
func (d *Detector) followMove(c membership.Conflict) {
	if _, busy := d.following.LoadOrStore(c.Name, nil); busy {
		return
	}
	d.Go(func(ctx context.Context) {
		defer d.following.Delete(c.Name)
		// The leave may still arrive. The random part spreads the requests of a large cluster.
		if !wait.For(ctx, d.cfg.GossipInterval+rand.N(time.Duration(d.Held()+1)*d.cfg.GossipInterval)/4) {
			return
		}
		old, _ := d.View().Member(c.Name)
		if old.Addr != c.Ours {
			return
		}
		// Gossip about the old address causes the same conflict, so the member itself says which one is current.
		to := membership.Target{Name: c.Name, Addr: c.Theirs}
		if own, err := d.Describe(to); err == nil && peers.PeerAddr(own) == to.Addr {
			// Nodes that know the new address have a higher incarnation, and ignore this leave.
			d.readmit(ctx, to, wire.EncodeDead(c.Name, c.Name, old.Incarnation))
		}
	})
}

// readmit gives memberlist a dead message for a member's old address, and fetches the member from its new one. It
// reports false if ctx has ended.
func (d *Detector) readmit(ctx context.Context, to membership.Target, dead []byte) bool {
	d.tap.TellEngine(dead)
	if !wait.For(ctx, d.cfg.GossipInterval/4) {
		return false
	}
	if !d.Holds(to.Name) {
		_ = d.exchangeWith(to) // after a failure, gossip or the next exchange brings the member back
	}
	return wait.For(ctx, d.cfg.GossipInterval)
}
