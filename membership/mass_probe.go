package membership

import (
	"slices"
	"time"

	"heartbeat/membership/internal/roll"
)

// A missing mark is weak evidence, because a starved node sends late and reads late. So a member is marked silent only
// by a probe that also tries TCP, which a running host accepts however starved its process is. Each node probes the
// members that follow it in the roster, which takes a few probes per round at any cluster size (rule 14).
//
// A node probes its successors up to the first that is present, and uses only UDP for one that it already has as
// failed. If the checksum of a segment differs from its own, it ignores those marks and probes the members itself.
// Without the probes outside the budget, a congested side would never mark the other (the trial "cpu-split").
//
// With fewer than six suspects, rounds leave a suspect to its witnesses until its verdict is overdue. If memberlist has
// declared it dead by then, one probe gives both its mark and the confirmation.

const (
	// probesAtOnce bounds a node's probes for marks that are in progress. Its successors may get half as many more.
	probesAtOnce = 8
	// reservedProbes per round are outside the budget, which congestion lowers to less than a probe per second. A third
	// of them is left for confirmations.
	reservedProbes = 24
	// confirmingProbes is how many members a node probes itself before it acts on the marks of many.
	confirmingProbes = 2
	// maxDeafWait is the most probe intervals by which probes are lengthened while their controls do not answer in time.
	maxDeafWait = 3
)

// roundProbes is this node's part in producing a round's marks.
type roundProbes struct {
	probed            map[*row]bool
	reserved          int  // see reservedProbes
	guesses, silences int  // see mayGuess
	wasDeaf           bool // a control was silent although this node knew who is present
}

// confirmation is what this node's own probes have found about the members that it is about to fail or restore.
type confirmation struct {
	silentUntil  time.Duration // they were silent
	began        time.Duration // of the probe that found that
	answersUntil time.Duration // a failed member has answered
	retryAt      time.Duration
}

// probeForMarks probes this node's successors up to the first that is present. It then probes the members that the last
// round left without a mark: their predecessors take no part, or have another roster.
func (c *Core) probeForMarks() {
	o := c.rounds.open
	if !o.connected && c.now > o.began { // the isolation check needs the budget
		return
	}
	room, guesses := probesAtOnce*3/2-c.inProgress(forMark), 2
	if c.now == o.began {
		guesses = 1
	}
	if !o.connected {
		room = min(room, 2)
	}
	for k := 1; k < len(o.roster) && room > 0; k++ {
		i := (o.self + k) % len(o.roster)
		r, mark := o.roster[i], o.sheet.Mark(i)
		if mark == roll.Present {
			break
		}
		if mark != roll.Unknown || o.probed[r] {
			continue
		}
		guess := !c.seemsDead(r)
		if guess && (guesses == 0 || !c.mayGuess(r)) {
			break
		}
		begun := c.probeForMark(r, o.reserved < reservedProbes*2/3)
		room -= begun
		if guess {
			guesses, o.guesses = guesses-begun, o.guesses+begun
		}
	}
	for _, r := range c.withoutProber(room - probesAtOnce/2) { // these may wait for the budget, and must leave room
		c.probeForMark(r, false)
	}
}

func (c *Core) controlsAreLate() bool { return c.rounds.open.wasDeaf || c.rounds.deaf > 0 }

// seemsDead reports whether a probe of r is likely to cost no other node anything.
func (c *Core) seemsDead(r *row) bool {
	a := c.rounds.missing[r]
	return !r.phase.counts() || c.wasSilent(r) && a != nil && !a.stalled && !c.rounds.open.returns
}

// mayGuess reports whether to probe a successor that may well be running. Such probes can sustain an overload, so a
// node that shows signs of one earns them by finding members silent.
func (c *Core) mayGuess(r *row) bool {
	o := c.rounds.open
	strained := c.now < c.mass.congestedUntil || c.controlsAreLate()
	if o.uniform && o.previous.markOf(r) == roll.Present {
		return !strained && c.marksHaveSpread()
	}
	if strained {
		return o.guesses <= 3*o.silences
	}
	return o.guesses < probesAtOnce/2+3*o.silences
}

// withoutProber returns up to most members that this node must probe although they do not follow it, suspects first.
func (c *Core) withoutProber(most int) (members []*row) {
	o := c.rounds.open
	for _, state := range []State{Suspect, Alive} {
		for k := 1; k < len(o.roster) && len(members) < most && o.previous != nil; k++ {
			i := (o.self + k) % len(o.roster)
			if r := o.roster[i]; o.sheet.Mark(i) == roll.Unknown && r.fact.state == state && c.lacksProber(r) {
				members = append(members, r)
			}
		}
	}
	return members
}

func (c *Core) lacksProber(r *row) bool {
	o, a := c.rounds.open, c.rounds.missing[r]
	if a == nil || !a.unmarked || o.probed[r] {
		return false
	}
	return c.now >= a.probeAt
}

// probeForMark returns the number of probes that it has begun.
func (c *Core) probeForMark(r *row, reserved bool) int {
	if !c.probeInRound(r, forMark, reserved) {
		return 0
	}
	c.rounds.open.probed[r] = true
	return 1
}

// leftToWitnesses reports whether rounds spare a single suspect their probes, for which its final probe would wait.
// That ends if it has no quorum when its verdict is due: the witnesses may have failed it already, and then no longer
// testify.
func (c *Core) leftToWitnesses(r *row) bool {
	if !c.rounds.open.trailing || r.fact.state != Suspect || r.suspicion.grouped {
		return false
	}
	overdue := r.suspicion.absent && c.now >= c.verdictAt(r)
	return !overdue || c.checkQuorum(r).reached()
}

func (c *Core) probeInRound(r *row, why purpose, reserved bool) bool {
	same := func(p pendingProbe) bool { return p.subject == r.fact.name && p.purpose >= asFinal }
	if c.leftToWitnesses(r) || len(c.probing) >= maxProbes || slices.ContainsFunc(c.probing, same) {
		return false
	}
	v := c.cfg.Verdicts
	probe := Probe{
		Subject: r.target(), Incarnation: r.fact.inc, Last: true, Shared: true,
		Connect:  why == forMark && r.phase.counts(),
		Controls: c.roundControls(r), AnyControl: true,
		Wait: min(time.Duration(min(c.rounds.deaf, maxDeafWait))*v.ProbeInterval, c.lateWait()),
	}
	kind := probeKind{waits: why == beforeVerdicts && c.now < c.rounds.returnsUntil}
	if kind.waits { // the network is late or lossy rather than cut
		probe.Wait = c.lateWait()
	}
	if len(probe.Controls) == 0 {
		return false
	}
	if o := c.rounds.open; reserved && c.rollReplacesGossip() && !c.controlsAreLate() {
		probe.Reserved = true
		o.reserved++
	}
	c.probing = append(c.probing, pendingProbe{
		subject: r.fact.name, inc: r.fact.inc, life: r.life, purpose: why, kind: kind, began: c.now,
		expires: c.now + probeLife*v.ProbeInterval + probe.Wait,
	})
	c.effects = append(c.effects, probe)
	return true
}

// roundControls prefers members that are present, because many of the others may be dead and not yet accused.
func (c *Core) roundControls(subject *row) (controls []Target) {
	o, most := c.rounds.open, c.cfg.Verdicts.Controls
	start := int(mix(c.self.hash+subject.hash+uint64(c.now)) % uint64(len(o.roster)))
	for _, mark := range []roll.Mark{roll.Present, roll.Unknown} {
		for k := 0; k < len(o.roster) && len(controls) < most; k++ {
			i := (start + k) % len(o.roster)
			if o.sheet.Mark(i) != mark || i == o.self {
				continue
			}
			if r := o.roster[i]; r != subject && r.phase == phaseAlive {
				controls = append(controls, r.target())
			}
		}
	}
	return controls
}

// confirm probes a few of the members, unless it has just done so.
func (c *Core) confirm(members []*row, why purpose) {
	if len(members) == 0 || c.now < c.rounds.check.retryAt || c.inProgress(why) > 0 {
		return
	}
	start := int(mix(c.self.hash+uint64(c.now)) % uint64(len(members)))
	for k := range min(len(members), confirmingProbes) {
		c.probeInRound(members[(start+k)%len(members)], why, c.rounds.open.reserved < reservedProbes)
	}
}

// roundProbe returns the index of a round's probe that is in progress, or -1.
func (c *Core) roundProbe(subject string, inc uint32) int {
	return slices.IndexFunc(c.probing, func(p pendingProbe) bool {
		return p.subject == subject && p.inc == inc && p.purpose >= forMark
	})
}

// probedInRound records the result of the probe at that index.
func (c *Core) probedInRound(index int, in Probed) {
	p, o, r := c.probing[index], c.rounds.open, c.table.get(in.Subject)
	c.probing = slices.Delete(c.probing, index, index+1)
	if r == nil || r.life != p.life {
		return
	}
	if in.Answered && r.fact.state == Suspect { // an earlier final probe no longer confirms memberlist's report (rule 9)
		r.suspicion.own.answered(c.now)
	}
	if in.Answered && r.missedAt != 0 { // any answer ends its silence in the isolation check (rules 2 and 10)
		defer c.isolationChecked(RollCall{Answering: []string{in.Subject}})
	}
	if o == nil {
		return
	}
	check := &c.rounds.check
	switch {
	case in.Answered && p.purpose == beforeReturns:
		check.answersUntil, c.rounds.due = c.now+c.roundLength(), c.now
	case in.Answered:
		if p.purpose == beforeVerdicts { // the marks are outdated
			check.silentUntil, check.retryAt = 0, c.now+c.roundLength()/2
		}
		if r.phase.counts() { // a failed member may answer as another process
			c.mark(r, roll.Present)
		}
	case in.Postponed, p.outdated:
		o.guesses = max(o.guesses-1, 0)
		delete(o.probed, r)
	case in.Deaf() && !in.Refused:
		o.wasDeaf = o.wasDeaf || c.marksHaveSpread()
		o.guesses = max(o.guesses-1, 0)
		delete(o.probed, r)
	case p.purpose == beforeVerdicts:
		c.confirmSilence(p)
	case p.purpose == forMark && p.accepted && !in.Refused:
		c.mark(r, roll.Stalled)
	case p.purpose == forMark:
		o.silences++
		c.mark(r, roll.Silent)
		// Among slow peers, a second probe of the last suspects could wait for the budget round after round.
		overdue := r.phase == phaseHeldBack && p.began >= c.verdictAt(r)
		if overdue && !c.manySuspects() {
			c.confirmSilence(p)
		}
	}
}

// confirmSilence lets the verdicts that are due follow from that unanswered probe.
func (c *Core) confirmSilence(p pendingProbe) {
	check := &c.rounds.check
	repaired := c.now < c.rounds.returnsUntil && !p.kind.waits // silent members have returned since its pings
	if c.now >= check.retryAt && !repaired {
		check.silentUntil, check.began = c.now+c.cfg.Verdicts.ProbeInterval, p.began
		c.rounds.due = c.now
	}
}

// mark records this node's own finding. A member that returns from a split marks itself or refutes: its answer says
// nothing about its tags, and peers that have failed it would restore the old ones.
func (c *Core) mark(r *row, m roll.Mark) {
	o := c.rounds.open
	wasCutOff := !r.past.hostUp && (r.fact.state == Suspect || c.movedLately(r))
	switch i, heals := o.index(r), m == roll.Present && o.split && wasCutOff; {
	case i < 0, o.done[r]:
	case heals && o.sheet.Mark(i) == roll.Unknown:
		c.noteContact(c.wasSilent(r))
		c.endAbsence(r)
		if r.fact.state == Suspect && o.sheet.Disputed() {
			c.sendAccusation(r)
		}
	default:
		raised := o.sheet.Raise(i, m)
		c.noteContact(raised && m == roll.Present && c.wasSilent(r))
	}
}

// heardInRound follows a packet from a suspect. That alone does not make it present, because it may be unable to
// receive.
func (c *Core) heardInRound(r *row) {
	switch a := c.rounds.missing[r]; {
	case a == nil:
	case a.stalled, c.now < c.mass.congestedUntil: // the handshake has shown that it receives, or this is a late answer
		c.mark(r, roll.Present)
	case c.inProgress(forMark) < probesAtOnce:
		c.probeForMark(r, false)
	}
}
