package membership

import (
	"math"
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// SWIM's suspicion gives a member that has missed a probe time to refute. It begins here with an accusation, which is
// memberlist's suspect message, and collects testimonies and signs of life (rules 1, 3 and 6). verdict.go acts on them.

// suspicion is the evidence against one member at one incarnation.
type suspicion struct {
	inc         uint32
	since       time.Duration // when this node learned of the first accusation at inc
	next        time.Duration // when to review it next; 0 until it is first settled
	accusers    []string      // at most maxAccusers, in order of arrival
	testimonies []testimony   // at most maxTestimonies, of different witnesses, in order of arrival
	refused     bool          // its host refused a quorum's packets, even if those witnesses fail; see openOnSomePath

	heardOf  time.Duration // when any node last received a packet from it before the accusation, or neverHeard
	hearers  []string      // at most maxHearers members that still receive its packets, in order of arrival
	accepted acceptance
	// extension is why it has outlasted the usual timeout. It is kept, because its cause may end before the verdict.
	extension reason.Extension

	shared sharing   // written only in dissemination.go
	own    ownProbes // written only in probe.go
	gaveUp bool      // memberlist's suspicion needs no more help from this node
	massState
}

// massState is what a mass failure has added to a suspicion.
type massState struct {
	grouped bool // it was open during one
	absent  bool // a round has it as silent or stalled
	present bool // a round has ended it, so that it needs no refutation
}

// testimony is a witness's finding that the subject did not answer.
type testimony struct {
	witness string
	at      time.Duration // when it arrived
	refused bool          // the subject's host refused the witness's ping
}

// acceptance is the latest connection that the host of a suspect accepted.
type acceptance struct {
	from  string        // the member that connected; empty if there was none
	after time.Duration // since the accusation
}

// Bounds on the evidence about one member. memberlist needs 2 or 3 confirmations, and a verdict about 5 witnesses.
// Testimonies are accepted from twice the default of 8 witnesses, because another view may choose others. One hearer
// that is not itself accused is enough.
const (
	maxAccusers    = 16
	maxTestimonies = 16
	maxHearers     = 4

	// A witness may testify maxPerWitness times per witnessWindow, not counting duplicate or outdated testimonies. If
	// half of a thousand nodes vanish at once, each survivor is a witness about 8 times.
	maxPerWitness = 64
	witnessWindow = 10 * time.Second

	// heardEnough is how much later than the last known packet another must have arrived to be worth a message.
	heardEnough = 200 * time.Millisecond

	neverHeard = math.MinInt64 / 2
)

// accused records an accusation that the tap saw.
func (c *Core) accused(in Accused) {
	r := c.table.get(in.Subject)
	if r == nil || r.fact.state == 0 {
		return
	}
	if !validName(in.Accuser) {
		c.totals.ignored++
		return
	}
	c.accusedOnProbation(r, in.Incarnation, in.Accuser)
	if r.fact.local {
		if in.Incarnation >= r.fact.inc {
			c.addAccuser(r, in, reason.AccusedItself)
		}
		return
	}
	switch weigh(r.fact.claim(), Claim{in.Incarnation, Suspect}) {
	case agree:
		c.addAccuser(r, in, reason.None)
	case ask:
		r.rumour = max(r.rumour, in.Incarnation)
	case take:
		var why reason.Reason = reason.Accused{By: in.Accuser}
		if in.Accuser == c.cfg.Self && !in.Unprobed {
			why = reason.OwnProbeUnanswered
		}
		note := why
		// it refuted in between and this node missed that: the evidence restarts, but it stays suspect
		if r.fact.state == Suspect {
			note = reason.AccusedAnew
		}
		c.addAccuser(r, in, note)
		c.suspect(r, phaseAccused, in.Incarnation, in.Accuser, why)
		// an inbound message could falsely name this node as the accuser
		if in.Accuser == c.cfg.Self && in.Source == SourceOutbound {
			c.learned(r, ownAccusation)
		}
	}
}

// suspect moves a held member to the accused or held-back phase at inc, and emits a change unless it was already
// suspect. The caller has recorded the evidence.
func (c *Core) suspect(r *row, p phase, inc uint32, by string, why reason.Reason) {
	before, f := r.fact.state, *r.fact
	if r.phase == phaseHeldBack {
		p = phaseHeldBack
	}
	if r.phase == p && f.inc == inc {
		return
	}
	f.inc = max(f.inc, inc)
	if before != Suspect {
		f.since = c.now
	}
	c.become(r, p, f)
	if before != Suspect {
		c.emit(ChangeSuspected, r.fact, before, []string{by}, why)
	}
}

// evidence returns the evidence against r. A higher incarnation starts a new record.
func (c *Core) evidence(r *row, inc uint32) *suspicion {
	if before := r.suspicion; before == nil || inc > before.inc {
		r.suspicion = &suspicion{inc: inc, since: c.now, heardOf: neverHeard}
		r.past.hostUp = r.past.hostUp && before != nil
		if before != nil && before.absent { // it has refuted since
			c.outdateMark(r)
		}
		if r.phase == phaseHeldBack { // any node can accuse at any incarnation, which must not erase this node's results
			r.suspicion.own.inherit(before.own)
		}
	}
	return r.suspicion
}

// addAccuser adds an accuser to the evidence against r. Duplicates and accusers over the limit are dropped without a
// journal entry, because suspect messages are relayed many times.
func (c *Core) addAccuser(r *row, in Accused, why reason.Reason) {
	s := c.evidence(r, in.Incarnation)
	if in.Incarnation < s.inc || len(s.accusers) >= maxAccusers || slices.Contains(s.accusers, in.Accuser) {
		return
	}
	accuser := c.name(in.Accuser)
	s.accusers = append(s.accusers, accuser)
	s.own.rearm()
	c.write(EntryAccused, r.fact, in.Incarnation, accuser, in.Source, why)
	c.blamed(r, accuser)
	c.touch(r)
}

// testified merges another node's findings about an accusation.
func (c *Core) testified(in Testified) {
	r := c.table.get(in.Subject)
	if c.cfg.Verdicts == nil || r == nil {
		return
	}
	outcome := weigh(r.fact.claim(), Claim{in.Incarnation, Suspect})
	switch {
	case r.fact.local:
		c.accusedItself(r, in.Findings)
	case r.relays(in.Incarnation):
		c.takeTestimonies(r, in.Findings)
	// echoes of a refuted accusation do not count against the witness's rate limit
	case outcome == agree || outcome == take:
		c.takeTestimonies(r, in.Findings)
		if s := r.suspicion; s != nil && s.inc == in.Incarnation {
			c.takeSigns(r, in.Findings)
		}
	}
	if in.Asker != "" {
		c.answerAsker(r, in.Findings)
	}
}

// accusedItself handles testimonies against this node. memberlist must refute them before they lead to a verdict.
func (c *Core) accusedItself(r *row, in Findings) {
	for _, name := range in.Witnesses {
		if w := c.witness(r, name); w != nil && in.Incarnation >= r.fact.inc && c.addTestimony(r, in.Incarnation, testimony{witness: name}, reason.AccusedItself) {
			c.effects = append(c.effects, Refute{Incarnation: in.Incarnation, Witness: w.fact.name})
		}
	}
}

// witness returns the named member if it may give evidence about r, or nil.
func (c *Core) witness(r *row, name string) *row {
	if w := c.table.get(name); w != nil && w != r && w != c.self && w.fact.state.held() {
		return w
	}
	return nil
}

// takeTestimonies adds the testimonies that are new and count here to the evidence against r.
func (c *Core) takeTestimonies(r *row, in Findings) {
	for i, name := range in.Witnesses {
		refused := i < len(in.Refused) && in.Refused[i]
		if s := r.suspicion; s != nil && s.inc == in.Incarnation {
			if t := s.by(name); t != nil { // the common case: already known
				if refused && !t.refused {
					t.refused = true
					c.learned(r, news)
				}
				continue
			}
		}
		w := c.witness(r, name)
		if w == nil {
			continue
		}
		if !c.panel(r, in.Incarnation).admits(w) {
			c.totals.ignored++
			c.totals.counts.TestimoniesRefused++
			continue
		}
		if c.spend(w) && c.addTestimony(r, in.Incarnation, testimony{witness: name, refused: refused}, reason.None) && r.fact.state.held() {
			c.suspect(r, phaseAccused, in.Incarnation, name, reason.Witnessed{By: name})
		}
	}
}

// addTestimony adds to the evidence against r, as of now, and says whether that was new.
func (c *Core) addTestimony(r *row, inc uint32, t testimony, why reason.Reason) bool {
	s := c.evidence(r, inc)
	if inc < s.inc || len(s.testimonies) >= maxTestimonies || s.by(t.witness) != nil {
		return false
	}
	t.at = c.now
	s.testimonies = append(s.testimonies, t)
	if t.refused {
		c.noteRefusal()
	}
	what, via := news, SourceInbound
	if t.witness == c.cfg.Self {
		what, via = ownTestimony, SourceRule
		c.totals.tally.Testimonies++
	}
	c.write(EntryTestified, r.fact, inc, t.witness, via, why)
	c.learned(r, what)
	return true
}

// by returns the witness's testimony; nil if there is none.
func (s *suspicion) by(witness string) *testimony {
	for i := range s.testimonies {
		if s.testimonies[i].witness == witness {
			return &s.testimonies[i]
		}
	}
	return nil
}

// spend charges one message to the witness's rate limit, and returns false if the limit is reached.
func (c *Core) spend(w *row) bool {
	if c.now-w.past.said.from >= witnessWindow {
		w.past.said = speech{from: c.now}
	}
	if w.past.said.times >= maxPerWitness {
		c.totals.ignored++
		c.totals.counts.TestimoniesRefused++
		return false
	}
	w.past.said.times++
	return true
}

// speech counts a witness's messages in the current witnessWindow.
type speech struct {
	from  time.Duration
	times int
}

// takeSigns merges the signs of life: accepted connections, hearers, and the last packet before the accusation.
func (c *Core) takeSigns(r *row, in Findings) {
	if from := c.witness(r, in.AcceptedFrom); from != nil {
		c.addAccepted(r, from, in.AcceptedAfter, SourceInbound)
	}
	for _, name := range in.Hearers {
		if name == r.suspicion.accepted.from { // it is listed for the connection, and has received no packet
			continue
		}
		if by := c.witness(r, name); by != nil && by.fact.state == Alive {
			c.addHearer(r, by, SourceInbound)
		}
	}
	if in.Before >= 0 {
		c.lastHeard(r, min(c.now-in.Age, r.suspicion.since)-in.Before, SourceInbound)
	}
}

// heardFrom records that this node received a packet from the suspect.
func (c *Core) heardFrom(in Heard) {
	r := c.table.get(in.Subject)
	if !c.judges(r) || r.missedAt != 0 {
		return
	}
	if at := in.At.Sub(c.epoch); !in.At.IsZero() && at < r.suspicion.since {
		c.lastHeard(r, at, SourceRule)
		return
	}
	c.addHearer(r, c.self, SourceRule)
	c.heardInRound(r)
}

func (c *Core) addHearer(r, by *row, via Source) {
	s := r.suspicion
	if len(s.hearers) >= maxHearers || s.heardBy(by.fact.name) || by != c.self && !c.spend(by) {
		return
	}
	s.hearers = append(s.hearers, by.fact.name)
	c.write(EntryHeard, r.fact, s.inc, by.fact.name, via, reason.StillHeard)
	if by == c.self && (c.getsWitnesses(s) || c.overdue(s) && !c.rollReplacesGossip()) {
		c.sendAccusation(r)
		c.offerRelay(r)
	}
	c.learnedSign(r)
}

// lastHeard records that some node received a packet from r at a time before the accusation. The claim is unverified,
// but it can delay a verdict only up to Silence. It is ignored unless it lengthens the wait.
func (c *Core) lastHeard(r *row, at time.Duration, via Source) {
	s := r.suspicion
	if at < s.heardOf+heardEnough || c.silenceWait(at-s.since) <= c.silenceWait(neverHeard) {
		return
	}
	s.heardOf = at
	c.write(EntryHeard, r.fact, s.inc, "", via, reason.HeardBefore{Here: via == SourceRule, Before: s.before()})
	c.learned(r, news)
}

// before returns the time from the last known packet to the accusation, or a negative value if none is known.
func (s *suspicion) before() time.Duration {
	if s.heardOf == neverHeard {
		return -1
	}
	return max(s.since-s.heardOf, 0)
}

// isHeard reports whether an unaccused member still receives the suspect's packets. Accused hearers do not count,
// because a slow node may still be reading packets that were sent before a crash.
func (c *Core) isHeard(s *suspicion) bool {
	return slices.ContainsFunc(s.hearers, func(name string) bool { return c.unaccused(name) != nil })
}

// accepted records that the suspect's host accepted this node's connection, and that the process did not reply.
func (c *Core) accepted(in Accepted) {
	if i := c.roundProbe(in.Subject, in.Incarnation); i >= 0 {
		c.probing[i].accepted = true
	}
	if r := c.table.get(in.Subject); c.judges(r) && r.suspicion.inc == in.Incarnation {
		c.addAccepted(r, c.self, c.now-r.suspicion.since, SourceRule)
	}
}

// judges reports whether r is a suspect that this node collects its own evidence about.
func (c *Core) judges(r *row) bool {
	return c.cfg.Verdicts != nil && c.self != nil && r != nil && r.fact.state == Suspect
}

func (c *Core) addAccepted(r, from *row, after time.Duration, via Source) {
	s, v := r.suspicion, c.cfg.Verdicts
	first := !s.stalled()
	after = max(0, min(after, c.now-s.since+v.Patience)) // a peer cannot report a time far in the future
	if !first && after < s.accepted.after+v.ProbeInterval || from != c.self && !c.spend(from) {
		return
	}
	s.accepted, r.past.hostUp = acceptance{from.fact.name, after}, true
	if first {
		c.write(EntryAccepted, r.fact, s.inc, from.fact.name, via, reason.Accepted{From: from.fact.name, Wait: c.longestStall(r)})
	}
	c.learnedSign(r)
}

// stalled reports whether the suspect's host has accepted a connection to which the process did not reply.
func (s *suspicion) stalled() bool { return s.accepted.from != "" }

// openOnSomePath reports whether the suspect's host accepts the connection of a member whose pings it does not refuse.
// The refusals of others then come from a firewall (rule 7). A member that gets both has connected to a proxy.
func (s *suspicion) openOnSomePath() bool {
	t := s.by(s.accepted.from)
	return s.stalled() && (t == nil || !t.refused)
}

func (s *suspicion) heardBy(member string) bool { return slices.Contains(s.hearers, member) }
