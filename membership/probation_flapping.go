package membership

import (
	"math"
	"time"

	"heartbeat/membership/internal/reason"
)

// A member that recovered from a silence may pause again, so its next verdict waits twice as long as that silence.
// Otherwise each repeated pause would get a verdict (the trial "pause").
//
// A member that loses half of its packets, or all of them for twenty seconds in every forty, correctly fails and
// returns again and again, and applications move work each time. So a member that fails soon after returning is put on
// probation at its next return. memberlist considers it alive and probes it, but subscribers see it as failed until it
// has gone unaccused for a while. An accusation restarts that period (rule 12).
//
// Three kinds of return are never delayed: the first, because most faults happen once; that of a new process, which
// does not inherit the old one's history; and that of many members at once, which indicates a network fault.
//
// A restart clears the count. No probation begins if two or more members, and over a tenth of all, fail or are accused
// within 30 s.

const (
	// stallHalfLife is the time in which the memory of a member's silence halves.
	stallHalfLife = 10 * time.Minute
	// flapsWithin is the time after a return, in probation periods, within which another failure counts as a flap.
	flapsWithin = 10
	// togetherWithin is the maximum spread of the first accusations of members that were cut off at the same moment. A
	// member on probation is accused by many, and memberlist declares it dead within half a minute.
	togetherWithin = 30 * time.Second
	// maxDoublings caps a probation at twice the setting, for a member that passed one and soon failed again.
	maxDoublings = 1
	// outageFrom is the shortest silence that counts as an outage instead of a pause. If the member soon falls silent
	// again, it gets probation instead of a longer timeout.
	outageFrom = 10 * time.Second
)

// past is a member's history, which can lengthen its timeout or put it on probation.
type past struct {
	hostUp   bool          // its host accepted a connection during the latest suspicion
	outage   bool          // its host was silent during the stall
	stall    time.Duration // the longest silence from which it recovered, as of stallAt; it decays
	stallAt  time.Duration
	back     time.Duration // when it last came back after it had failed; 0 = never
	fellAt   time.Duration // when it was first accused before it last failed; 0 = never
	changed  time.Duration // when its process last changed its tags or address; 0 = never
	flaps    int           // how often in a row it has failed soon after it had come back
	blames   []blame       // its recent accusers, latest last; at most maxBlames
	doubts   []blame       // the witnesses that recently found it unreliable; at most maxBlames
	patient  patience      // this node's extended probes of it
	said     speech        // its rate limit as a witness
	conflict time.Duration // no conflict over its name is reported before this time
}

// another reports whether this is another process than the one known so far.
func (r *row) another(life uint32) bool { return life != 0 && r.life != 0 && r.life != life }

// meet records the member's process, and forgets what an earlier one did.
func (r *row) meet(life uint32) {
	if p := &r.past; r.another(life) {
		p.stall, p.back, p.flaps, p.blames, p.doubts, p.patient.answered = 0, 0, 0, nil, nil, 0
		p.changed = 0
	}
	if life != 0 {
		r.life = life
	}
}

// keepPast updates r's history after a state change. accused is the time of the first accusation, or now if there was
// none. Members that are cut off together have different timeouts, so a failure is dated by its first accusation.
func (c *Core) keepPast(r *row, before State, accused time.Duration) {
	p := &r.past
	if r.fact.state.gone() {
		p.blames, p.doubts = nil, nil
	}
	switch {
	case before == Failed && r.fact.state == Alive:
		p.back = c.now
	case before.held() && r.fact.state == Failed && c.cfg.Verdicts != nil:
		p.fellAt = max(accused, 1)
		if c.cameBackLately(r) && accused >= c.mass.until { // a failure among many is no flap of this member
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

// manyFell reports whether so many members failed around that time (or, with orSuspect, are suspect) that the network
// is the likely cause.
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
	return members < 3 || fell > max(1, members/10) // with two members, either could be at fault
}

// stalled records that r recovered from a silence that began at since. A silence longer than PatienceMax was a real
// failure and is ignored.
func (c *Core) stalled(r *row, since time.Duration) {
	if silence := c.now - since; silence <= c.cfg.Verdicts.PatienceMax && silence > c.stallOf(r) {
		r.past.stall, r.past.stallAt, r.past.outage = silence, c.now, !r.past.hostUp
	}
}

// stallOf returns r's longest silence after decay.
func (c *Core) stallOf(r *row) time.Duration {
	return time.Duration(float64(r.past.stall) * math.Exp2(-float64(c.now-r.past.stallAt)/float64(stallHalfLife)))
}

// allowance is the timeout that r has earned by its longest silence: twice that silence, because doubling the normal
// timeout would not cover the next pause. It is 0 if there was no silence, or if r would go on probation after this
// one.
func (c *Core) allowance(r *row) time.Duration {
	stall := c.stallOf(r)
	if stall >= outageFrom && c.cameBackLately(r) && !c.manySuspects() && !c.manyFell(c.now, true) {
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

// spared records the silence of r, which has just refuted, if the normal timeout would have led to a verdict. Without a
// quorum r may not have been silent: this node may have missed an earlier refutation.
func (c *Core) spared(r *row) {
	v, s := c.cfg.Verdicts, r.suspicion
	if v != nil && c.now-s.since > v.Patience && c.timeout(r).length > v.Patience && (r.phase == phaseHeldBack || c.checkQuorum(r).reached()) {
		c.stalled(r, s.since)
	}
}

// overturned makes verdicts on r slower if the last one was wrong. Members that were failed at the same time count
// once, so that one partition does not look like many mistakes.
func (c *Core) overturned(r *row) {
	if r.outSince == 0 {
		return
	}
	if r.outSince >= c.totals.overturnedAt {
		c.totals.tally.Overturned++
		c.totals.overturnedAt = c.now
	}
	c.stalled(r, r.outSince)
}

// tries puts or keeps a member on probation when memberlist considers it alive again, and reports whether it did. f is
// the member's new fact.
func (c *Core) tries(r *row, f fact) bool {
	flaps := r.past.flaps
	if r.phase != phaseProbation {
		if r.fact.state != Failed || flaps == 0 || c.manyFell(r.past.fellAt, false) {
			return false
		}
		r.probation = probation{takes: c.cfg.Verdicts.Probation << min(flaps-1, maxDoublings), clean: c.now}
		c.reportProbation(r, f.inc, reason.Probation{Flaps: flaps, Takes: r.probation.takes})
	}
	f.since = r.fact.since
	c.become(r, phaseProbation, f)
	return true
}

// accusedOnProbation restarts r's probation period. The accuser must be alive and differ from the previous one, so that
// one deaf or slow node, which accuses everyone, cannot keep a healthy member out.
func (c *Core) accusedOnProbation(r *row, inc uint32, accuser string) {
	w := c.table.get(accuser)
	if r.phase == phaseProbation && inc >= r.fact.inc && accuser != r.probation.blamer && w != nil && w.fact.state == Alive {
		r.probation.clean, r.probation.blamer = c.now, w.fact.name
		c.version++ // views show the end
		c.touch(r)
	}
}
