package membership

import (
	"math"
	"time"

	"heartbeat/membership/internal/reason"
)

// A member that came back from a silence may pause again: a verdict on it waits for twice as long as it had been silent. That is for pauses.
//
// A member whose packets are lost half of the time, or for twenty seconds of every forty, fails rightly and comes back rightly,
// again and again. Whoever moves work away from failed members does that each time. So one that fails again
// soon after it had come back is on probation when it comes back once more: the engine holds it alive and probes it, subscribers see
// it failed, until nobody has accused it for a while. A probe in the cluster that it leaves
// unanswered, directly and through others, begins the while anew.
//
// Three kinds of return are never put off: the first, since most faults happen once, and one that was cut off alone is well when it is back;
// that of a new process, whose past is not its own; and that of many at once, who were cut off and not faulty.

const (
	// stallHalfLife is the time in which the memory of a member's silence halves.
	stallHalfLife = 10 * time.Minute
	// flapsWithin is how many probations after its return a member must fail again to have come back too soon.
	flapsWithin = 10
	// togetherWithin is how far apart members are first accused that are cut off at the same moment. One on probation is
	// accused by many; the engine gives it up half a minute later at most.
	togetherWithin = 30 * time.Second
	// maxDoublings bounds how long a probation gets: to twice the setting, when the member has passed one only to fail again soon.
	maxDoublings = 1
	// outageFrom is the silence from which on a member that came back is not met with patience, which is for pauses, when it falls silent
	// soon again, but with a probation.
	outageFrom = 10 * time.Second
)

// past is how a member behaved before, for which it is judged later, or not believed at once when it comes back.
type past struct {
	hostUp   bool          // its host accepted a connection during the latest suspicion
	outage   bool          // its host was silent during the stall
	stall    time.Duration // the longest silence from which it came back, as of stallAt; it fades
	stallAt  time.Duration
	back     time.Duration // when it last came back after it had failed; 0 = never
	fellAt   time.Duration // when it was first accused before it last failed; 0 = never
	flaps    int           // how often in a row it has failed soon after it had come back
	blames   []blame       // who accused it lately, the latest last; at most maxBlames
	patient  patience      // this node's patient looks at it
	said     speech        // what it said as a witness
	conflict time.Duration // no conflict about its name is reported before
}

// another reports whether this is another process than the one known so far.
func (r *row) another(life uint32) bool { return life != 0 && r.life != 0 && r.life != life }

// meet records the member's process, and forgets what an earlier one did.
func (r *row) meet(life uint32) {
	if p := &r.past; r.another(life) {
		p.stall, p.back, p.flaps, p.blames, p.patient.answered = 0, 0, 0, nil, 0
	}
	if life != 0 {
		r.life = life
	}
}

// keepPast keeps r's past in step with a change of its state. It was accused then, or is gone since now. Of members that are cut off
// together some are met with more patience than others, so what counts of a failure is when it was first accused.
func (c *Core) keepPast(r *row, before State, accused time.Duration) {
	p := &r.past
	if r.fact.state.gone() {
		p.blames = nil
	}
	switch {
	case before == Failed && r.fact.state == Alive:
		p.back = c.now
	case before.held() && r.fact.state == Failed && c.cfg.Verdicts != nil:
		if p.fellAt = max(accused, 1); c.cameBackLately(r) {
			p.flaps++
		} else {
			p.flaps = 0
		}
	}
}

// cameBackLately says whether a failure of r now would be soon after it had come back.
func (c *Core) cameBackLately(r *row) bool {
	return r.past.back != 0 && c.now-r.past.back < flapsWithin*c.cfg.Verdicts.Probation
}

// manyFell says whether so many members failed at about that time, or are suspect, that it was the network and not they.
func (c *Core) manyFell(at time.Duration, orSuspect bool) bool {
	members, fell := 0, 0
	for _, r := range c.table.rows {
		state := r.fact.state
		if state.held() || state == Failed {
			members++
		}
		if r.past.fellAt != 0 && (r.past.fellAt-at).Abs() < togetherWithin || orSuspect && state == Suspect {
			fell++
		}
	}
	return members < 3 || fell > max(1, members/10) // of two nobody knows whose fault it is
}

// stalled remembers that r was silent since the given time and is back now. One that was away
// for longer than patience can be was really gone.
func (c *Core) stalled(r *row, since time.Duration) {
	if silence := c.now - since; silence <= c.cfg.Verdicts.PatienceMax && silence > c.stallOf(r) {
		r.past.stall, r.past.stallAt, r.past.outage = silence, c.now, !r.past.hostUp
	}
}

// stallOf is what is left of the memory of r's longest silence.
func (c *Core) stallOf(r *row) time.Duration {
	return time.Duration(float64(r.past.stall) * math.Exp2(-float64(c.now-r.past.stallAt)/float64(stallHalfLife)))
}

// allowance is the patience that r gets for its longest silence, twice as long (twice the patience would be shorter than the next pause);
// 0 when there was none, or when it would be on probation if it came back from this one.
func (c *Core) allowance(r *row) time.Duration {
	stall := c.stallOf(r)
	if stall >= outageFrom && c.cameBackLately(r) && !c.manyFell(c.now, true) {
		return 0
	}
	return min(2*stall, c.cfg.Verdicts.PatienceMax)
}

// outageAllowance is the part of the allowance that applies while r's host is silent. A stall of the process says
// nothing about the host, and no history makes the verdict on a power loss later than memberlist's.
func (c *Core) outageAllowance(r *row) time.Duration {
	if !r.past.outage {
		return 0
	}
	return min(c.allowance(r), c.engineTimeout())
}

// spared remembers the silence of r, which refutes now, if it would have got a verdict had it been granted no more time than others.
// Without a quorum it was not silent: this node may have missed an earlier refutation.
func (c *Core) spared(r *row) {
	v, s := c.cfg.Verdicts, r.suspicion
	if v != nil && c.now-s.since > v.Patience && c.patience(r) > v.Patience && (r.phase == phaseHeldBack || c.confirmed(r) != nil) {
		c.stalled(r, s.since)
	}
}

// overturned makes verdicts on r slower if the last one was wrong.
func (c *Core) overturned(r *row) {
	if r.outSince != 0 {
		c.totals.tally.Overturned++
		c.stalled(r, r.outSince)
	}
}

// tries puts a member that the engine holds alive again on probation, or leaves it there, and says whether it did. f is what
// it would become.
func (c *Core) tries(r *row, f fact) bool {
	flaps := r.past.flaps
	if r.phase != phaseProbation {
		if r.fact.state != Failed || c.cfg.Verdicts == nil || c.cfg.Verdicts.Probation == 0 || flaps == 0 || c.manyFell(r.past.fellAt, false) {
			return false
		}
		r.trial = trial{takes: c.cfg.Verdicts.Probation << min(flaps-1, maxDoublings), clean: c.now}
		c.totals.tally.Probations++
		c.write(EntryProbation, r.fact, f.inc, "", SourceRule, reason.Probation{Flaps: flaps, Takes: r.trial.takes})
	}
	f.since = r.fact.since
	c.become(r, phaseProbation, f)
	return true
}

// accusedOnTrial begins the while anew in which nobody must accuse r. That takes another accuser each time, a
// member that is alive here, so that one deaf or slow node, which accuses everybody, does not keep a healthy member out.
func (c *Core) accusedOnTrial(r *row, inc uint32, accuser string) {
	w := c.table.get(accuser)
	if r.phase == phaseProbation && inc >= r.fact.inc && accuser != r.trial.blamer && w != nil && w.fact.state == Alive {
		r.trial.clean, r.trial.blamer = c.now, w.fact.name
		c.touch(r)
	}
}
