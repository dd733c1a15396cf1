package membership

import (
	"time"

	"heartbeat/membership/internal/reason"
	"heartbeat/membership/internal/roll"
)

// This file acts on the marks of a round (rule 14). A member that is marked silent and not present is suspect. It fails
// if that is so in a second round, its timeout has expired, and this node's own probes of a few such members agree. A
// member that is present is alive again.
//
// Two rounds of 3 s and two confirming probes keep a brief outage from causing verdicts (the trials "cut" and
// "flapping-zone"). The timeouts apply from the first round, and a stalled member gets half a round more. While members
// that were marked silent keep returning, the node's own probes wait 4 s.

const (
	// batchSize members change their state at a time, with batchPause in between. Otherwise a lost zone would overflow the
	// subscribers' buffers, and keep the owner's lock for long.
	batchSize  = 128
	batchPause = 10 * time.Millisecond
)

// PresentInRoll is the reason of a suspicion that a round has ended.
const PresentInRoll = string(reason.PresentInRoll)

// Evict asks the owner to mark the subject dead in memberlist without gossip, and to report that with [EngineFailed].
// Only a core whose members all joined with Rolls asks for it, or for [Restore].
type Evict struct {
	Subject     string
	Incarnation uint32
}

// Restore asks the owner to mark that process of the subject alive in memberlist without gossip. If it was dead there,
// the owner reports [Joined] with the incarnation.
type Restore struct {
	Subject string
	Life    uint32
}

func (Evict) effect()   {}
func (Restore) effect() {}

// absence is the evidence against a member since it was last present. Rounds continue while there is any.
type absence struct {
	since    time.Duration // the start of the first round that counts
	rounds   int           // that count against it
	counted  roll.Round    // the latest of them
	markedAt time.Duration // when it last had the mark silent or stalled
	stalled  bool
	unmarked bool          // a round ended without any mark for it, so this node probes it
	probeAt  time.Duration // but not before
}

func (a *absence) count(number roll.Round, since time.Duration) {
	if a.rounds == 0 {
		a.since = since
	}
	if a.counted != number {
		a.rounds, a.counted = a.rounds+1, number
	}
}

func (c *Core) absenceOf(r *row) *absence {
	a := c.rounds.missing[r]
	if a == nil {
		a = &absence{since: c.now}
		c.rounds.missing[r] = a
	}
	return a
}

// wasSilent reports whether r's presence is urgent news.
func (c *Core) wasSilent(r *row) bool {
	return !r.phase.counts() || r.suspicion != nil && r.suspicion.absent
}

// movedLately reports whether r's state is so new that peers may still have another.
func (c *Core) movedLately(r *row) bool { return c.now < r.fact.since+healingRounds*c.roundLength() }

// outdateMark follows news of r from another source than the roll.
func (c *Core) outdateMark(r *row) {
	if o := c.rounds.open; o != nil {
		o.done[r] = true
	}
	c.endAbsence(r)
}

func (c *Core) endAbsence(r *row) {
	delete(c.rounds.missing, r)
	if r.fact.state == Suspect && r.suspicion.absent {
		r.suspicion.absent = false
		c.touch(r)
	}
}

func (c *Core) restartAbsences() {
	c.rounds.check = confirmation{}
	for _, a := range c.rounds.missing {
		a.rounds = 0
	}
}

// applyMarks acts on the open round, and reports whether more members wait than fit into a batch. It costs O(n).
func (c *Core) applyMarks() (backlog bool) {
	o, spread, start := c.rounds.open, c.marksHaveSpread(), c.version
	var absent, returned []*row
	outside := 0
	c.mass.refusing = 0
	for i, r := range o.roster {
		mark := o.sheet.Mark(i)
		if mark == roll.Present && r.phase == phaseAlive {
			delete(c.rounds.missing, r)
			continue
		}
		if r.fact.state == Suspect && r.suspicion.anyRefusal() {
			c.mass.refusing++
		}
		switch {
		case o.done[r], r.phase == phaseProbation, r.fact.state == Left:
		case c.version-start >= batchSize:
			return true
		case r.fact.state == Failed:
			vouched := o.split || !c.movedLately(r) // in the first rounds, any answer is a mark: see mark
			if mark == roll.Present && o.uniform && vouched {
				returned = append(returned, r)
			}
		case mark == roll.Present:
			c.clearSuspect(r)
		default:
			if mark != roll.Unknown || o.sheet.Agreed(i) && o.previous.markOf(r) != roll.Present { // or it is only slow
				outside++
			}
			if mark != roll.Unknown && spread {
				c.noteAbsent(c.table.detach(r), i)
			}
			if c.wasSilent(r) {
				absent = append(absent, r)
			}
		}
	}
	if spread && o.uniform {
		o.outside = outside
	}
	return c.restore(returned) || c.decideAbsent(absent)
}

// noteAbsent makes a suspect of the member at that index, which is marked silent or stalled.
func (c *Core) noteAbsent(r *row, i int) {
	o, a := c.rounds.open, c.absenceOf(r)
	since := c.now - c.cfg.Verdicts.ProbeInterval // about when the probe began
	if o.uniform && o.sheet.Agreed(i) {
		since = o.began
	}
	if s := r.suspicion; a.rounds == 0 && s != nil && c.accusersCount(s) {
		a.count(c.rounds.latest-1, s.since)
	}
	// Marks are being lost, so their lack proved nothing.
	if a.markedAt == 0 && o.uniform && c.now < c.rounds.returnsUntil {
		a.rounds = 0
	}
	a.count(c.rounds.latest, since)
	a.markedAt, a.stalled = c.now, a.stalled || o.sheet.Mark(i) == roll.Stalled
	a.unmarked, a.probeAt = o.probed[r], a.since+c.roundLength()
	if r.fact.state == Alive {
		c.evidence(r, r.fact.inc)
		c.write(EntryAccused, r.fact, r.fact.inc, "", SourceRule, reason.AbsentFromRoll)
		c.suspect(r, phaseAccused, r.fact.inc, "", reason.AbsentFromRoll)
	}
	s := r.suspicion
	if !o.uniform && o.probed[r] && !s.shared.confirmed { // members that take no part learn it from memberlist
		s.shared.confirmed = true
		c.effects = append(c.effects, Confirm{Subject: r.fact.name, Incarnation: s.inc})
	}
	s.absent, r.past.hostUp = true, r.past.hostUp || a.stalled
	s.grouped = s.grouped || a.stalled || !o.trailing // a host that dies after the event keeps its witnesses
	r.lost = r.lost || a.rounds > 1 && !a.stalled
}

// accusersCount reports whether memberlist's accusations stand in for a first round. Where few members take part, a
// node cannot afford to probe every suspect twice.
func (c *Core) accusersCount(s *suspicion) bool {
	return !c.rounds.open.uniform && len(s.accusers) >= 2 && !s.showsLife()
}

// noteUnmarked ends a round. This node probes the members without a mark in the next one.
func (c *Core) noteUnmarked() {
	o := c.rounds.open
	// Unaccused members are probed once per event, and only if hosts are really silent. In a cluster that is starved while
	// it forms, all rosters differ and nobody has failed.
	shouldBePresent := o.uniform && !c.rounds.surveyed && o.sheet.Count(roll.Silent) > 0 && c.table.counts[Suspect] > 0
	c.rounds.surveyed = c.rounds.surveyed || shouldBePresent
	for i, r := range o.roster {
		if o.sheet.Mark(i) != roll.Unknown || !r.fact.state.held() || o.done[r] {
			continue
		}
		a := c.rounds.missing[r]
		switch {
		case a == nil && r.fact.state == Alive && !shouldBePresent:
		case a != nil && r.fact.state == Alive && c.now >= a.since+c.longestSuspicion():
			delete(c.rounds.missing, r)
		default:
			a = c.absenceOf(r)
			a.unmarked = true
			if o.uniform && o.sheet.Agreed(i) {
				a.count(c.rounds.latest, o.began)
				a.probeAt = c.now + c.roundLength()/2 // its mark has probably just been late
			}
		}
	}
}

// wasPresent follows a late mark of the previous round.
func (c *Core) wasPresent(r *row) {
	if r.fact.state == Suspect && r.suspicion.absent {
		c.clearSuspect(r)
	}
	c.endAbsence(r)
}

// clearSuspect handles a suspect that is present.
func (c *Core) clearSuspect(r *row) {
	o, s := c.rounds.open, r.suspicion
	if s.anyRefusal() || !s.absent && s.since > o.began { // the mark may be older than the accusation
		c.endAbsence(r)
		return
	}
	if s.absent && !c.absenceOf(r).stalled {
		c.rounds.returnsUntil = c.now + 4*c.roundLength()
	}
	c.outdateMark(r)
	accused := len(s.accusers)+len(s.testimonies) > 0 || r.phase == phaseHeldBack
	if o.uniform && accused {
		c.effects = append(c.effects, Restore{r.fact.name, r.life})
	}
	s.present, r.lost = o.uniform || !accused, false
	if s.present && r.phase == phaseAccused {
		c.transition(r, phaseAlive, r.fact.inc, EntryLapsed, SourceRule, reason.PresentInRoll)
		return
	}
	s.own.answered(c.now)
	c.touch(r)
	if !o.uniform && o.probed[r] {
		c.sendAccusation(r)
	}
}

// restore brings back failed members that are present, once one of them has answered this node: pages may cross a
// partition in one direction only. It reports whether more wait than fit into a batch.
func (c *Core) restore(returned []*row) (backlog bool) {
	if c.now >= c.rounds.check.answersUntil {
		c.confirm(returned, beforeReturns)
		return false
	}
	for _, r := range returned[:min(len(returned), batchSize)] {
		c.rounds.open.restored = true
		c.outdateMark(r)
		c.effects = append(c.effects, Restore{r.fact.name, r.life})
		if r.phase.engineHolds() {
			c.overturn(r, r.fact.inc, SourceRule, reason.PresentInRoll)
		}
	}
	return len(returned) > batchSize
}

// decideAbsent marks absent suspects unreachable or failed, and reports whether more wait than fit into a batch.
func (c *Core) decideAbsent(absent []*row) (backlog bool) {
	if len(absent) == 0 {
		return false
	}
	o, start := c.rounds.open, c.version
	inMajority := c.standing(nil) == majority
	// A node must know that its side is the smaller one before it fails anybody, or it would act as the majority.
	unaware := inMajority && 2*o.outside >= c.heldCount()
	// A slow node's confirmation takes a whole round, so it applies to the marks that were current when it began.
	confirmed, asOf := c.now < c.rounds.check.silentUntil, c.now
	if confirmed {
		asOf = c.rounds.check.began
	}
	var due []*row
	for _, r := range absent {
		a := c.absenceOf(r)
		if asOf-a.markedAt > c.cfg.Verdicts.ProbeInterval {
			continue
		}
		if c.version-start >= batchSize {
			return true
		}
		if !c.mayAnswerSoon(a) {
			r.suspicion.own.presumeSilent()
			c.setUnreachable(r, true)
		}
		wait := c.absenceTimeout(r, a, inMajority)
		r.suspicion.noteExtension(wait, c.now-a.since)
		if !unaware && a.rounds > 1 && c.now >= a.since+wait.length && !c.answeredLately(r) {
			due = append(due, r)
		}
	}
	if !confirmed {
		c.confirm(due, beforeVerdicts)
		return false
	}
	for _, r := range due[:min(len(due), batchSize)] {
		c.convictAbsent(r, c.rounds.missing[r])
	}
	return len(due) > batchSize
}

// answeredLately reports whether this node's own evidence contradicts the rounds. A node that loses most of its incoming
// packets gets few marks, and the probe that confirms them is likely to be lost too (rule 2).
func (c *Core) answeredLately(r *row) bool {
	v := c.cfg.Verdicts
	return c.now-r.answeredAt < v.Silence-2*v.ProbeInterval
}

// mayAnswerSoon reports whether an absent member gets more time before it is unreachable. Marks from a brief outage
// still spread after it, and a congested node reads them late.
func (c *Core) mayAnswerSoon(a *absence) bool {
	returns, congested := c.now < c.rounds.returnsUntil, c.now < c.mass.congestedUntil
	switch {
	case congested && (returns || a.stalled):
		return true
	case a.stalled:
		return c.now < a.since+c.lateWait()
	}
	return a.rounds == 1 && (returns || congested)
}
