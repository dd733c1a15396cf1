package membership

import "heartbeat/membership/internal/reason"

// Members are normally judged one at a time, as probes reach them, and an isolated node probes more and more slowly.
// With fifty members, it would take minutes to notice that the last one is unreachable. So when few members answer, the
// owner probes all of them at once and reports the silent ones with [RollCall] (rule 10). The result is not gossiped,
// because this node is more likely to be cut off than most others are to be down.

// RollCall reports an isolation check: the owner's probe of all members when fewer than half of them are reachable.
// Despite its name, it is unrelated to the roll of a mass failure.
//
// Silent lists members that did not answer, and Answering those that were reported silent before and now answer. When
// the first member answers after total silence, the owner reports the remaining silent members again, which restarts
// their timers. Silent members that are not held, and answering members that are not lost, are ignored.
type RollCall struct {
	Silent, Answering []string
}

func (in RollCall) input(c *Core) { c.isolationChecked(in) }

// isolationChecked records which members are silent and which answer again.
func (c *Core) isolationChecked(in RollCall) {
	for _, name := range in.Answering {
		r := c.table.get(name)
		if r != nil && r.phase == phaseAccused {
			r.suspicion.own.answeredCheck()
			r.lost = false
			c.touch(r)
		}
		if r != nil && r.missedAt != 0 {
			c.answersAgain(r)
		}
	}
	var silent []*row
	for _, name := range in.Silent {
		r := c.table.get(name)
		switch {
		case r == nil || r == c.self || !r.fact.state.held():
		case r.missedAt == 0:
			silent = append(silent, r)
		default:
			r.missedAt = max(c.now, 1)
			if r.phase == phaseHeldBack {
				r.hold.since = c.now
			}
			c.touch(r)
		}
	}
	for _, r := range silent {
		c.fallSilent(r)
	}
}

// fallSilent makes r a suspect that counts as lost.
func (c *Core) fallSilent(r *row) {
	r.missedAt = max(c.now, 1)
	if r.fact.state == Alive {
		c.evidence(r, r.fact.inc).own.probedAsWitness(c.now) // the isolation check counts as a probe
		c.write(EntryAccused, r.fact, r.fact.inc, c.cfg.Self, SourceRule, reason.SilentLikeMost)
		c.suspect(r, phaseAccused, r.fact.inc, c.cfg.Self, reason.SilentLikeMost)
	}
	r.lost = true
	c.touch(r)
}

// answersAgain reverts the effects of r's silence in an isolation check.
func (c *Core) answersAgain(r *row) {
	r.missedAt = 0
	switch {
	case r.fact.state.gone():
		c.overturn(r, r.fact.inc, SourceRule, reason.AnswersAgain)
	case r.phase == phaseHeldBack: // its refutation could not reach an isolated node, so its time to refute starts now
		r.lost, r.hold.since = false, c.now
		r.suspicion.own.answered(c.now)
		c.effects = append(c.effects, Reconcile{r.target()})
		c.touch(r)
	case r.phase == phaseAccused:
		c.touch(r)
		c.withdrawSilence(r, reason.AnswersAgain)
	}
}

// withdrawSilence discards the check's result about an accused member. That ends a suspicion without other evidence.
func (c *Core) withdrawSilence(r *row, why reason.Reason) {
	r.missedAt, r.lost = 0, false
	if s := r.suspicion; len(s.accusers)+len(s.testimonies) == 0 {
		c.transition(r, phaseAlive, r.fact.inc, EntryLapsed, SourceRule, why)
	}
}
