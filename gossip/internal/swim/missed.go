package swim

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A node that slept through a verdict, or joined through such a node, still lists the member. Its routine probes may
// reach that member only after minutes, and the other nodes no longer testify. So a peer's record starts a probe, and
// counts as the confirmations that shorten memberlist's suspicion. Rule 9 then applies as to any report.

// These are in probe intervals.
const (
	settledAfter = 10 // the age at which gossip about a verdict has ended
	doubtFor     = 15 // the uptime at which SeedsDisagree ends
)

// verifyMissed probes the members that this node lists and the records have as gone. It does not block.
func (d *Detector) verifyMissed(view func() *membership.View, records []wire.Record) {
	if d.cfg.Verdicts == nil || !d.running.Load() {
		return
	}
	var names []string
	for _, r := range records {
		if d.table.Holds(r.Name) && d.mayHaveMissed(view(), r) {
			names = append(names, r.Name)
		}
	}
	if len(names) == 0 || !d.verifying.CompareAndSwap(false, true) {
		return
	}
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	if d.Joining() && time.Since(d.started) < doubtFor*d.cfg.ProbeInterval {
		d.doubted.Store(&names)
	}
	d.Go(func(context.Context) {
		defer d.verifying.Store(false)
		for _, name := range names {
			m, _ := d.View().Member(name)
			if !listed(m) {
				continue
			}
			// After a partition, the peer has all of this side as failed. One answer shows that.
			if d.Congested() || d.Probe(m) {
				d.doubted.Store(nil)
				return
			}
			d.Go(func(ctx context.Context) { d.reportUnlessRefuted(ctx, m) })
		}
	})
}

// SeedsDisagree reports whether this node has just started, and still lists a silent member that one of its seeds has
// as gone.
func (d *Detector) SeedsDisagree() bool {
	names := d.doubted.Load()
	if names == nil {
		return false
	}
	view := d.View()
	undecided := slices.ContainsFunc(*names, func(name string) bool {
		m, _ := view.Member(name)
		return listed(m)
	})
	if undecided && time.Since(d.started) < doubtFor*d.cfg.ProbeInterval {
		return true
	}
	d.doubted.CompareAndSwap(names, nil)
	return false
}

func listed(m membership.Member) bool {
	return m.State == membership.Alive || m.State == membership.Suspect
}

// mayHaveMissed reports whether the record may be newer than this node's entry. noteDeparture handles a leave of the
// listed process. Different processes have no order.
func (d *Detector) mayHaveMissed(view *membership.View, r wire.Record) bool {
	m, _ := view.Member(r.Name)
	settled := time.Duration(r.AgeMillis)*time.Millisecond >= settledAfter*d.cfg.ProbeInterval
	switch {
	case m.Local, !listed(m), !settled:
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
