package membership

import (
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
	"heartbeat/membership/internal/roll"
)

// This file starts this node's own probes of a suspect and records their results. Nothing else writes ownProbes.

// purpose is why this node probes a suspect.
type purpose uint8

const (
	asWitness purpose = iota // in order to testify (rule 3)
	asCheck                  // briefly, before it marks the suspect unreachable (rule 4)
	asFinal                  // before it declares the suspect failed (rules 8 and 9)

	// In a round (rule 14, mass_probe.go):
	forMark
	beforeVerdicts
	beforeReturns
)

// maxProbes bounds the memory for probes in progress. The owner limits their traffic (rule 13).
const maxProbes = 64

// probeLife is after how many probe intervals, beyond its Wait, a probe without a result is abandoned.
const probeLife = 16

// probeKind says how thorough a probe is.
type probeKind struct {
	controlled bool // most of its controls must answer
	waits      bool // it waits for late answers
}

// pendingProbe is a probe in progress.
type pendingProbe struct {
	subject string
	inc     uint32
	purpose purpose
	kind    probeKind
	alone   bool          // every other member was accused or gone when it began
	expires time.Duration // when its result is no longer awaited

	began    time.Duration // of a round's probe
	life     uint32        // of its subject
	accepted bool          // its host has accepted that probe's connection
	outdated bool          // its pings may have fallen into a cut that has ended since
}

// finding is the result of a probe.
type finding uint8

const (
	notProbed finding = iota
	foundSilent
	foundAnswering
	foundNobody // neither the suspect nor the controls answered: the fault may be this node's
)

// ownProbes is what this node's probes have found about a suspect. An answer clears all evidence of silence.
type ownProbes struct {
	silent    bool // a probe of any purpose was unanswered
	witnessed bool // a witness's probe was, while most of its controls answered
	reachable bool // but it has answered an isolation check since
	silences  int  // final probes were, in a row

	final   finding       // the result of the latest final probe, or a later answer
	finalAt time.Duration // when that result came: a result is as old as the end of its probe
	waits   bool          // final probes wait for late answers

	witnessAt time.Duration // when this node last probed as a witness; 0 = never
	rests     bool          // it has had no reason since to do so again
	abstained int           // how often the controls were silent too

	retryAt time.Duration // no probe begins earlier, because the owner has postponed one
}

func (o *ownProbes) presumeSilent()                    { o.silent = true }
func (o *ownProbes) postponed(now time.Duration)       { o.retryAt, o.rests = now+recheckEvery/2, false }
func (o *ownProbes) answeredCheck()                    { o.reachable = true }
func (o *ownProbes) outdate()                          { o.witnessed, o.silences, o.rests = false, 0, false }
func (o *ownProbes) rearm()                            { o.rests = false }
func (o *ownProbes) probedAsWitness(now time.Duration) { o.witnessAt, o.rests = now, true }

// began records the start of a probe. The first one that waits for late answers supersedes those that did not.
func (o *ownProbes) began(why purpose, kind probeKind, now time.Duration) {
	if why == asWitness {
		o.probedAsWitness(now)
	}
	if kind.waits && !o.waits {
		o.waits, o.final, o.silences = true, notProbed, 0
	}
}

// inherit takes over the results from a suspicion at a lower incarnation.
func (o *ownProbes) inherit(before ownProbes) {
	*o = before
	o.witnessAt, o.rests = 0, false
}

func (o *ownProbes) answered(now time.Duration) { o.clear(foundAnswering, now) }

func (o *ownProbes) clear(found finding, now time.Duration) {
	o.silent, o.witnessed, o.silences, o.final, o.finalAt = false, false, 0, found, now
}

// begin requests a probe from the owner, unless the same probe is in progress or was just postponed.
func (c *Core) begin(r *row, why purpose, kind probeKind) {
	s, v := r.suspicion, c.cfg.Verdicts
	c.abandonProbes()
	if len(c.probing) >= maxProbes || c.pending(r.fact.name, s.inc, why) >= 0 {
		return
	}
	if c.self.fact.state != Alive || c.now < s.own.retryAt {
		return
	}
	if why == asFinal && c.roundProbe(r.fact.name, s.inc) >= 0 { // their results look alike
		return
	}
	probe := Probe{Subject: r.target(), Incarnation: s.inc, Last: why == asFinal}
	if kind.waits {
		probe.Wait = c.lateWait()
	}
	s.own.began(why, kind, c.now)
	c.probing = append(c.probing, pendingProbe{
		subject: r.fact.name, inc: s.inc, purpose: why, kind: kind,
		alone: c.table.counts[Alive] == 1, expires: c.now + probeLife*v.ProbeInterval + probe.Wait,
	})
	switch {
	case why == asCheck:
		c.effects = append(c.effects, Check{r.target(), s.inc})
		return
	case !s.refused:
		probe.Connect = c.connects(r, why)
		fallthrough
	case kind.controlled: // a node that is cut off has missed the refutation and finds everybody silent
		probe.Controls, probe.AnyControl = c.controls(r, s.inc), !kind.controlled
	}
	c.effects = append(c.effects, probe)
}

// connects reports whether a probe also tries TCP. Other nodes leave that to the witnesses if they can.
func (c *Core) connects(r *row, why purpose) bool {
	switch s := r.suspicion; {
	case c.heldCount() == 2: // one silent probe decides
		return true
	case s.stalled() && !c.isHeard(s): // spare its accept queue; one that still sends may only have lost a segment
		return c.needsRenewal(r)
	case why == asWitness:
		return true
	default:
		return s.own.witnessAt != 0 || !c.fullQuorum(s)
	}
}

func (c *Core) abandonProbes() {
	c.probing = slices.DeleteFunc(c.probing, func(p pendingProbe) bool { return c.now >= p.expires })
}

// inProgress counts the probes with that purpose.
func (c *Core) inProgress(why purpose) (n int) {
	c.abandonProbes()
	for _, p := range c.probing {
		if p.purpose == why {
			n++
		}
	}
	return n
}

// pending returns the index of a probe in progress, or -1.
func (c *Core) pending(subject string, inc uint32, why purpose) int {
	return slices.IndexFunc(c.probing, func(p pendingProbe) bool { return p.subject == subject && p.inc == inc && p.purpose == why })
}

// probeAsWitness probes a suspect if this node is a witness and has a reason to testify, or evidence of a stall to
// renew.
func (c *Core) probeAsWitness(r *row, q quorumCheck) {
	s := r.suspicion
	wanted := !s.own.rests && s.by(c.cfg.Self) == nil || c.needsRenewal(r)
	tooSoon := s.own.witnessAt != 0 && c.now-s.own.witnessAt < c.cfg.Verdicts.ProbeInterval
	if wanted && !tooSoon && slices.Contains(q.witnesses, c.self) {
		c.begin(r, asWitness, probeKind{controlled: true})
	}
}

// probeBriefly probes a suspect if there is a quorum and this node has no result of its own.
func (c *Core) probeBriefly(r *row, q quorumCheck) {
	own := &r.suspicion.own
	hasResult := own.silent || own.final == foundAnswering
	if q.reached() && !hasResult && !c.mayBeSlow(r) {
		c.begin(r, asCheck, probeKind{})
	}
}

// probeFinally starts the next final probe of r. These probes are timed to end with the timeout.
func (c *Core) probeFinally(r *row, q quorumCheck) {
	s, own := r.suspicion, &r.suspicion.own
	corroborated := q.standing == majority && (len(s.testimonies) >= 2 || own.witnessed)
	if !corroborated && !s.refused && r.phase != phaseHeldBack || c.now < c.finalProbesAt(r) {
		return
	}
	enough := own.silences >= c.finalProbes(r) || q.standing != majority
	if c.isSilent(r) && enough || own.final == foundAnswering && c.isRecent(own) {
		return
	}
	// If others hear the suspect, it is slow. If this node is slow too, it sees no ack at all, so it needs controls.
	kind := probeKind{waits: c.waitsForLateAnswers(r)}
	othersHear := slices.ContainsFunc(s.hearers, func(hearer string) bool { return hearer != c.cfg.Self })
	kind.controlled = !q.reached() && !own.witnessed && !r.fact.unreachable() || kind.waits && othersHear
	c.begin(r, asFinal, kind)
}

// silencesAlone is how many testimonies and final probes must find a member silent if there is no quorum. memberlist's
// report is then more often caused by packet loss than by a failure.
const silencesAlone = 3

// finalProbes is how many final probes in a row must find r silent. One that waits for late answers is as long as
// several others, and has as many pings.
func (c *Core) finalProbes(r *row) int {
	if c.waitsForLateAnswers(r) {
		return 1
	}
	return max(1, silencesAlone-len(r.suspicion.testimonies))
}

// finalProbesAt is when the final probes of r begin. If r's host refuses pings, they take no time and begin when the
// verdict is due, so that they find a process that has restarted in the meantime.
func (c *Core) finalProbesAt(r *row) time.Duration {
	s, takes := r.suspicion, c.cfg.Verdicts.ProbeTimeout
	if s.refused {
		return c.verdictAt(r)
	}
	if c.waitsForLateAnswers(r) {
		takes += c.lateWait()
	}
	return c.verdictAt(r) - takes*time.Duration(c.finalProbes(r))
}

// waitsForLateAnswers reports whether r is slow rather than silent, so that its acks come after the probe timeout. Once
// one final probe has waited, all later ones do. Otherwise hearers that are intermittently accused themselves would
// restart the probe forever.
func (c *Core) waitsForLateAnswers(r *row) bool {
	s := r.suspicion
	return !s.refused && (s.own.waits || c.isHeard(s))
}

func (c *Core) lateWait() time.Duration {
	return min(c.cfg.Verdicts.Silence, c.cfg.Verdicts.EngineTimeout)
}

func (c *Core) isRecent(own *ownProbes) bool { return c.now-own.finalAt <= c.cfg.Verdicts.Patience }

// isSilent reports whether a final probe has just found r silent, and has waited long enough.
func (c *Core) isSilent(r *row) bool {
	own := &r.suspicion.own
	return own.final == foundSilent && c.isRecent(own) && (own.waits || !c.waitsForLateAnswers(r))
}

// end removes a probe from those in progress. It returns the suspect, or nil if the result no longer matters.
func (c *Core) end(subject string, inc uint32, why purpose) (*row, pendingProbe) {
	i := c.pending(subject, inc, why)
	if i < 0 {
		return nil, pendingProbe{}
	}
	p, r := c.probing[i], c.table.get(subject)
	c.probing = slices.Delete(c.probing, i, i+1)
	if r == nil || r.suspicion == nil {
		return nil, p
	}
	if inherited := why == asFinal && r.phase == phaseHeldBack; r.suspicion.inc != inc && !inherited {
		return nil, p
	}
	c.touch(r)
	return r, p
}

// checked records the result of a brief probe.
func (c *Core) checked(in Checked) {
	c.noteAnswer(in.Subject, in.Answered)
	switch r, _ := c.end(in.Subject, in.Incarnation, asCheck); {
	case r == nil:
	case in.Answered:
		c.answered(r)
	case in.Postponed:
		r.suspicion.own.postponed(c.now)
	default:
		r.suspicion.own.silent = true
	}
}

// noteAnswer dates an answer, even if its probe or suspicion has ended meanwhile.
func (c *Core) noteAnswer(name string, answered bool) {
	if r := c.table.peek(name); r != nil && answered {
		r.answeredAt = c.now
	}
}

// probed records the result of a witness's or a final probe.
func (c *Core) probed(in Probed) {
	c.noteAnswer(in.Subject, in.Answered)
	if in.Early && !in.Refused {
		return
	}
	if i := c.roundProbe(in.Subject, in.Incarnation); i >= 0 && in.Last {
		c.probedInRound(i, in)
		return
	}
	why := asWitness
	if in.Last {
		why = asFinal
	}
	r, p := c.end(in.Subject, in.Incarnation, why)
	if r == nil {
		return
	}
	own := &r.suspicion.own
	switch {
	case in.Answered:
		c.answered(r)
		if in.Last && r.phase == phaseHeldBack && c.now-r.hold.since >= c.cfg.Verdicts.Patience {
			c.effects = append(c.effects, Reconcile{r.target()}) // plain memberlist repeats no refutation
		}
	case in.Postponed:
		own.postponed(c.now)
	case in.Refused: // the refusal arrived, so no control is needed
		c.foundSilent(r, p, in)
	case p.alone && c.table.counts[Alive] > 1: // others are back, so this node was cut off and the silence proves nothing
		own.clear(foundNobody, c.now)
	case in.Deaf():
		if in.Last {
			own.final = foundNobody
		}
		own.abstained++
		own.rearm()
		c.totals.tally.Abstentions++
		c.write(EntryAbstained, r.fact, in.Incarnation, c.cfg.Self, SourceRule,
			reason.Abstained{Controls: in.ControlsAsked, Answering: in.ControlsAnswered})
	default:
		c.foundSilent(r, p, in)
	}
	r.lost = r.missedAt != 0 || r.phase == phaseHeldBack && (own.final == foundSilent || own.final == foundNobody)
}

// answered records that the suspect answered a probe of this node.
func (c *Core) answered(r *row) {
	if c.rounds.open != nil {
		c.mark(r, roll.Present)
	}
	r.suspicion.own.answered(c.now)
	c.write(EntryAnswered, r.fact, r.suspicion.inc, c.cfg.Self, SourceRule, reason.Answered)
	c.sendAccusation(r)
	if r.missedAt != 0 { // any answer ends its silence in the isolation check (rules 2 and 10)
		c.answersAgain(r)
	}
}

// foundSilent records that r did not answer. If this node probed as a witness, it testifies.
func (c *Core) foundSilent(r *row, p pendingProbe, in Probed) {
	s := r.suspicion
	s.own.silent = true
	if p.purpose == asFinal {
		if p.kind.waits || !s.own.waits || s.refused {
			s.own.final, s.own.finalAt = foundSilent, c.now
			s.own.silences++
		}
		return
	}
	s.own.witnessed, s.own.reachable = true, false
	if c.panel(r, s.inc).needs == 0 { // this node may be cut off, and its testimony must not spread after healing
		s.refused = s.refused || in.Refused
		return
	}
	why := reason.Testified{Controls: in.ControlsAsked, Answering: in.ControlsAnswered, Refused: in.Refused}
	c.addTestimony(r, in.Incarnation, testimony{witness: c.cfg.Self, refused: in.Refused}, why)
}
