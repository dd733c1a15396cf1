package swim

import (
	"context"
	"math/rand/v2"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A node that slept through a verdict, or joined through such a node, still lists the member. Its routine probes may
// reach that member only after minutes, and the other nodes no longer testify. So a peer's record starts a probe, and
// counts as the confirmations that shorten memberlist's suspicion. Rule 9 then applies as to any report.

// settledAfter is the age, in probe intervals, at which gossip about a verdict has ended.
const settledAfter = 10

// verifyMissed probes the members that this node lists and a peer's records have as gone. It does not block.
func (d *Detector) verifyMissed(view func() *membership.View, state *wire.StateSync) {
	if d.cfg.Verdicts == nil || !d.running.Load() {
		return
	}
	starting := d.Joining() && d.starting()
	var names []string
	for _, r := range state.Records {
		settled := time.Duration(r.AgeMillis)*time.Millisecond >= settledAfter*d.cfg.ProbeInterval
		if (settled || starting) && d.table.Holds(r.Name) && d.mayHaveMissed(view(), r) {
			names = append(names, r.Name)
		}
	}
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	if starting {
		if state.Stale {
			names = append(names, d.learnedWithin(time.Since(d.started))...)
		}
		d.doubtMembers(names)
		return
	}
	if state.Stale {
		d.doubtMembers(d.learnedWithin(d.cfg.ProbeInterval)) // from this exchange
	}
	if len(names) == 0 || !d.verifying.CompareAndSwap(false, true) {
		return
	}
	d.Go(func(context.Context) {
		defer d.verifying.Store(false)
		for _, name := range names {
			// After a partition, the peer has all of this side as failed. One answer shows that.
			if !d.mayVerify() || d.verify(name) {
				return
			}
		}
	})
}

func (d *Detector) mayVerify() bool { return !d.Congested() && d.HearsOthers() }

// verify probes a member if it is still listed, and starts the wait for its failure unless it answers.
func (d *Detector) verify(name string) (answered bool) {
	m, _ := d.View().Member(name)
	if !listed(m) {
		return false
	}
	if d.prober.Probe(d.ctx, m) {
		return true
	}
	d.Go(func(ctx context.Context) { d.reportUnlessRefuted(ctx, m) })
	return false
}

func listed(m membership.Member) bool {
	return m.State == membership.Alive || m.State == membership.Suspect
}

// mayHaveMissed reports whether the record may be newer than this node's entry. noteDeparture handles a leave of the
// listed process. Different processes have no order.
func (d *Detector) mayHaveMissed(view *membership.View, r wire.Record) bool {
	m, _ := view.Member(r.Name)
	switch {
	case m.Local, !listed(m):
		return false
	case r.Life != d.lifeOf(r.Name):
		return true
	}
	return r.State == wire.StateFailed && m.Incarnation <= r.Incarnation
}

// reportUnlessRefuted waits for the probe's accusation and memberlist's shortest suspicion timeout.
func (d *Detector) reportUnlessRefuted(ctx context.Context, probed membership.Member) {
	timeout := d.cfg.shortestSuspicion(d.Held())
	if !wait.For(ctx, d.cfg.ProbeInterval) {
		return
	}
	accused, _ := d.View().Member(probed.Name)
	if accused.State != membership.Suspect || !wait.For(ctx, timeout) {
		return
	}
	m, _ := d.View().Member(probed.Name)
	if m.State == membership.Suspect && m.Incarnation == accused.Incarnation && !d.Congested() {
		d.tap.TellEngine(wire.EncodeDead(m.Name, d.cfg.Name, m.Incarnation))
	}
}
