package swim

import (
	"context"
	"math/rand/v2"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// This file finds the members of rule 16 in a state exchange, and sends the probes that the core asks for.

// Times in probe intervals.
const (
	settledAfter = 10 // gossip about a verdict has ended at that age
	staleFor     = 15 // a node's view may be outdated for that long after its start or a long pause
)

func (d *Detector) starting() bool { return time.Since(d.started) < staleFor*d.cfg.ProbeInterval }

// reportOutdated reports the listed members that a peer has as gone, and those learned from a peer that has slept.
func (d *Detector) reportOutdated(view func() *membership.View, state *wire.StateSync) {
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
	outdated, learned := membership.Outdated{Contested: names}, time.Now().Add(-d.cfg.ProbeInterval)
	if starting { // it knows every member only from its seeds
		outdated, learned = membership.Outdated{Hearsay: names}, d.started
	}
	if state.Stale {
		for m := range d.View().All() {
			if !m.FirstSeen.Before(learned) {
				outdated.Hearsay = append(outdated.Hearsay, m.Name)
			}
		}
	}
	if len(outdated.Hearsay)+len(outdated.Contested) > 0 {
		d.Tell(outdated)
		d.Drain() // before the next round of gossip
	}
}

func (d *Detector) verify(ctx context.Context, t membership.Target) membership.Verified {
	if !d.scheduler.Wait(ctx, budget.Repair, 2) || d.Congested() {
		return membership.Verified{Subject: t.Name, Postponed: true}
	}
	m, _ := d.View().Member(t.Name)
	return membership.Verified{Subject: t.Name, Answered: listed(m) && d.prober.Probe(ctx, m)}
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

func (d *Detector) publishHearsayLocked() { d.hearsay.Store(d.core.Hearsay()) }

// Doubts reports whether this node knows the member only by hearsay, and has yet to verify it. It takes no lock.
func (d *Detector) Doubts(name string) bool {
	hearsay, _ := d.hearsay.Load().(map[string]time.Time)
	until, found := hearsay[name]
	return found && time.Now().Before(until)
}

// StartsInDoubt reports whether this node has just started, and still lists a member that it knows only by hearsay.
func (d *Detector) StartsInDoubt() bool {
	if !d.starting() {
		return false
	}
	view := d.View()
	hearsay, _ := d.hearsay.Load().(map[string]time.Time)
	for name := range hearsay {
		if m, _ := view.Member(name); listed(m) && d.Doubts(name) {
			return true
		}
	}
	return false
}
