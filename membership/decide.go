package membership

import "heartbeat/membership/internal/reason"

// This file alone marks a member unreachable or declares it failed by this node's own judgment (rules 4, 8 to 11).
// absence.go says when a mass failure calls for that (rule 14).

// follow acts on new evidence against a suspect, or on its expired timer.
func (c *Core) follow(r *row, due bool) {
	s, opened := r.suspicion, r.suspicion.next == 0
	if r.phase == phaseAccused && c.expire(r) || c.cfg.Verdicts == nil {
		return
	}
	if due || opened {
		s.next = c.now + recheckEvery
	}
	if opened {
		c.effects = append(c.effects, Listen{r.target()})
		if wait := c.outageAllowance(r); wait > c.silenceWait(neverHeard) {
			c.write(EntryStalled, r.fact, s.inc, "", SourceRule,
				reason.Stalled{Silence: r.past.stall, Ago: c.now - r.past.stallAt, Wait: wait})
		}
	}
	if c.self == nil {
		return
	}
	s.refused = (s.refused || c.refusedQuorum(s)) && !s.openOnSomePath()
	c.noteSuspects()
	c.giveUp(r)
	s.grouped = s.grouped || c.manySuspects() || c.inWave()
	if c.judgedAlone(s) {
		c.followAlone(r, due)
	} else {
		c.followInMass(r)
	}
}

// followInMass handles a suspect of a mass failure in a time that does not grow with the cluster. The rounds decide on
// it (rule 14), unless they bring no result for as long as a report is held back (rule 9).
func (c *Core) followInMass(r *row) {
	s := r.suspicion
	c.setUnreachable(r, r.fact.unreachable() && s.own.silent)
	j := jury{panel: panel{needs: c.cfg.Verdicts.quorumOf(c.table.counts[Alive])}}
	if r.phase == phaseHeldBack && c.now >= c.verdictAt(r) && c.holdIsOver(r, j) {
		c.gone(r, Claim{r.fact.inc, Failed})
	}
}

// convictAbsent marks r failed on the evidence of the rounds.
func (c *Core) convictAbsent(r *row, a *absence) {
	p := phaseFailed
	if r.phase.engineHolds() {
		p = phaseConvicted
	}
	c.turn(r, p, r.fact.inc, EntryVerdict, SourceRule, reason.MassVerdict{Rounds: a.rounds, Stalled: a.stalled}, c.cfg.Self)
	r.outSince = max(a.since, 1)
	c.totals.tally.Verdicts++
	if p == phaseConvicted && c.rounds.open.uniform {
		c.effects = append(c.effects, Evict{r.fact.name, r.fact.inc})
	}
}

// followAlone handles a suspect that has its own witnesses.
func (c *Core) followAlone(r *row, due bool) {
	s, j := r.suspicion, c.jury(r)
	c.spread(r, j)
	c.probeAsWitness(r, j)
	c.check(r, j)
	c.decideUnreachable(r, j)
	r.lost = r.lost || c.lostToMinority(r, j)
	c.probeFinally(r, j)
	if !c.decideFailed(r, j) && due {
		c.askForQuorum(r, j)
		// The accusation or the refutation may have been lost, or a round may have kept it from being gossiped.
		unaware := s.heardBy(c.cfg.Self) || s.grouped && len(s.testimonies) == 0
		if unaware && c.repeatsPrompt() {
			c.prompt(r)
			c.promptThroughHearer(r)
		}
	}
}

// expire ends a suspicion that has lasted as long as memberlist's longest, and reports whether it did. A member that
// was silent in every roll call fails (rule 10). Any other has been refuted without this node's knowledge.
func (c *Core) expire(r *row) bool {
	unheard := r.missedAt != 0 && c.now >= c.unheardAt(r)
	switch {
	case unheard && c.cfg.Verdicts != nil && c.standing(r) == majority: // most members answer again, so witnesses decide
		return c.withdrawSilence(r, reason.Lapsed{After: c.now - r.missedAt})
	case unheard:
		c.turn(r, phaseUnheard, r.fact.inc, EntryFailed, SourceRule, reason.Unheard{For: c.now - r.missedAt}, c.cfg.Self)
	case c.cfg.SuspicionLapse > 0 && c.now >= r.suspicion.since+c.cfg.SuspicionLapse:
		c.turn(r, phaseAlive, r.fact.inc, EntryLapsed, SourceRule, reason.Lapsed{After: c.cfg.SuspicionLapse})
	default:
		return false
	}
	return true
}

// decideUnreachable sets or clears a suspect's unreachable flag (rule 4). Only an answer takes it back, not the loss of
// a witness.
func (c *Core) decideUnreachable(r *row, j jury) {
	s := r.suspicion
	agreed := j.quorum != nil || j.standing == pair && s.own.witnessed
	c.setUnreachable(r, s.own.silent && (r.fact.unreachable() || agreed && !c.mayBeSlow(r)))
}

func (c *Core) setUnreachable(r *row, unreachable bool) {
	if unreachable != r.fact.unreachable() {
		f := *r.fact
		f.marked = unreachable
		c.become(r, r.phase, f)
	}
}

// mayBeSlow reports whether a suspect with a sign of life still has time to answer before it is unreachable.
func (c *Core) mayBeSlow(r *row) bool {
	s := r.suspicion
	return !s.refused && (s.stalled() || c.isHeard(s)) && !c.overdue(s)
}

// reportReachability follows a change of the flag.
func (c *Core) reportReachability(r *row) {
	kind, why := EntryReachable, reason.Reachable
	if r.fact.unreachable() {
		kind, why = EntryUnreachable, reason.Unreachable
		if !c.judgedAlone(r.suspicion) {
			why = reason.UnreachableInMass
		}
	}
	c.write(kind, r.fact, r.fact.inc, "", SourceRule, why)
	c.effects = append(c.effects, Reachability{r.fact.member(c.epoch), why.String()})
}

// decideFailed declares a suspect failed if the rules allow it, and reports whether it did.
func (c *Core) decideFailed(r *row, j jury) bool {
	held := r.phase == phaseHeldBack
	switch {
	case c.convictable(r, j):
		c.convict(r, j.quorum, held)
	case held && c.confirmsReport(r, j):
		c.gone(r, Claim{r.fact.inc, Failed})
	default:
		return false
	}
	return true
}

// convictable reports whether there is a quorum, the timeout has expired and this node's final probe agrees (rule 8).
func (c *Core) convictable(r *row, j jury) bool {
	return j.quorum != nil && c.now >= r.suspicion.since+c.timeout(r) && c.isSilent(r)
}

// confirmsReport reports whether a failure that memberlist reported stands without a quorum (rule 9).
func (c *Core) confirmsReport(r *row, j jury) bool {
	switch s := r.suspicion; {
	case j.standing == pair && s.own.witnessed && !s.stalled() && r.missedAt == 0: // there is no witness to wait for
		return true
	case c.now < c.verdictAt(r):
		return false
	case c.isSilent(r) && (j.standing != majority || s.own.silences >= c.finalProbes(r)):
		return true
	}
	return c.holdIsOver(r, j)
}

// holdIsOver bounds the time for which a member that memberlist rejects, and that therefore cannot refute, is listed.
// It spares a member that answers through a relay, because older relays do not pass on its refutation.
func (c *Core) holdIsOver(r *row, j jury) bool {
	return c.now >= c.holdEnd(r, j) && !(c.relayed(r) && r.suspicion.own.final == foundAnswering)
}

// holdBack handles a failure that memberlist reported, and returns false if the caller should apply it unchanged.
// Unless this node's evidence already suffices, subscribers see a suspect until decideFailed has more.
//
// memberlist believes any dead message, so one deaf or slow node could remove healthy members everywhere. It also
// trusts its own timers, so an isolated node would declare everyone failed.
func (c *Core) holdBack(r *row, inc uint32) bool {
	if !r.fact.state.held() || c.self == nil {
		return false
	}
	why, before := reason.HeldForQuorum, r.suspicion
	if before != nil && before.inc >= inc && c.judgedAlone(before) {
		switch j := c.jury(r); {
		case c.convictable(r, j):
			c.convict(r, j.quorum, true)
			return true
		case j.quorum != nil:
			why = reason.HeldForTime
		}
	}
	c.totals.tally.HeldBack++
	if s := c.evidence(r, inc); before != nil && s != before {
		s.own.inherit(before.own)
	}
	r.suspicion.own.rearm()
	c.write(EntryHeld, r.fact, inc, "", SourceEngine, why)
	r.hold = hold{since: c.now, inc: inc}
	c.suspect(r, phaseHeldBack, inc, "", why)
	return true
}

// giveUp ends memberlist's suspicion of an unverified member after its shortest timeout (rule 16). No confirmations
// would shorten it, because the other nodes have stopped probing the member.
func (c *Core) giveUp(r *row) {
	s := r.suspicion
	if s.gaveUp || r.phase != phaseAccused {
		return
	}
	due := c.now >= s.since+c.engineTimeout() && c.now >= c.mass.congestedUntil
	if due && c.failedVerification(r) {
		s.gaveUp = true
		c.effects = append(c.effects, GiveUp{Subject: r.fact.name, Incarnation: s.inc})
	}
}

// ProcessGone ends the reason of a verdict based on refused packets. It states only the observation: the process has
// usually crashed, but a firewall that rejects gossip looks the same.
const ProcessGone = reason.ProcessGone

// ProcessStalled ends the reason of a failure whose member's host accepted a TCP connection while it was suspect.
const ProcessStalled = reason.ProcessStalled

// convict marks r failed on the witnesses' evidence. reported says that memberlist has already declared r dead.
func (c *Core) convict(r *row, witnesses []testimony, reported bool) {
	s, last, names := r.suspicion, r.suspicion.since, make([]string, len(witnesses))
	for i, w := range witnesses {
		names[i], last = w.witness, max(last, w.at)
	}
	p := phaseConvicted
	if reported {
		p = phaseFailed
	}
	why := reason.Verdict{Accusers: s.accusers, Witnesses: names, Within: last - s.since, Refused: s.refused, Stalled: s.stalled()}
	if len(names) == 0 {
		names = []string{c.cfg.Self}
	}
	c.turn(r, p, r.fact.inc, EntryVerdict, SourceRule, why, names...)
	r.outSince = max(s.since, 1)
	c.totals.tally.Verdicts++
}

// decideUnreliable marks r failed and puts it on probation once a quorum of its witnesses has found that it answers
// few pings (rule 11). in is the latest of their reports.
func (c *Core) decideUnreliable(r *row, in Doubt) {
	witnesses := c.doubtingQuorum(r)
	if witnesses == nil {
		return
	}
	r.trial = trial{takes: c.cfg.Verdicts.Probation << maxDoublings, clean: c.now}
	why := reason.Unreliable{Witnesses: witnesses, Last: in.Witness, Pings: in.Pings, Answers: in.Answers}
	c.turn(r, phaseProbation, r.fact.inc, EntryUnreliable, SourceRule, why, witnesses...)
	r.past.flaps, r.past.patient.answered = max(r.past.flaps, maxDoublings+1), 0
	c.totals.tally.Unreliable++
	c.totals.tally.Probations++
	c.write(EntryProbation, r.fact, r.fact.inc, "", SourceRule, reason.Probation{Takes: r.trial.takes})
}
