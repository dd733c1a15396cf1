package membership

import (
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// recheckEvery is how often an open suspicion is looked at anew, because who may be a
// witness changes as members fail.
const recheckEvery = 500 * time.Millisecond

// follow does what new evidence against a suspect calls for, or the time when something is due.
func (c *Core) follow(r *row, due bool) {
	s, v, opened := r.suspicion, c.cfg.Verdicts, r.suspicion.next == 0
	switch {
	case due && r.phase == phaseAccused && r.missedAt != 0 && r.missedAt+c.longestSuspicion() <= c.now:
		c.turn(r, phaseUnheard, r.fact.inc, EntryFailed, SourceRule, reason.Unheard{For: c.now - r.missedAt}, c.cfg.Self)
		return
	case due && r.phase == phaseAccused && s.since+c.cfg.SuspicionLapse <= c.now:
		c.turn(r, phaseAlive, r.fact.inc, EntryLapsed, SourceRule, reason.Lapsed{After: c.cfg.SuspicionLapse})
		return
	case v == nil:
		return
	}
	if due || opened {
		s.next = c.now + recheckEvery
	}
	if opened {
		c.effects = append(c.effects, Listen{Target{r.fact.name, r.fact.addr}})
		if p := c.outageAllowance(r); p > c.silenceWait(neverHeard) {
			c.write(EntryStalled, r.fact, s.inc, "", SourceRule, reason.Stalled{Silence: r.past.stall, Ago: c.now - r.past.stallAt, Wait: p})
		}
	}
	if c.self == nil {
		return
	}
	s.refused = s.refused || c.refused(s) // from now on, whoever of them fails next
	c.tell(r)
	c.lookAsWitness(r)
	c.fetchRefutation(r)
	c.judgeReachability(r)
	c.expireWithoutMajority(r)
	c.judge(r)
	if due && r.fact.state == Suspect {
		c.askForQuorum(r)
	}
}

// judge passes the verdict on r when its time has come and the evidence is there. Whatever the
// witnesses say, there is no verdict on a member that answers this node's own probe: the last look, so
// timed that it costs no time. Only a failure that the engine reported may come through all the same: see release.
func (c *Core) judge(r *row) {
	s, held, ripe := r.suspicion, r.phase == phaseHeldBack, c.verdictAt(r)
	if c.now < ripe-c.lookTakes(r) || len(s.testimonies) < 2 && !held && !s.own.checked {
		return
	}
	if !held && !s.refused && !c.isHeard(s) && !c.panel(r, s.inc).majority { // no probe could lead to a verdict
		return
	}
	// When others hear it, it is late, and if this node is as well it sees no answer at all.
	others := func(hearer string) bool { return hearer != c.cfg.Self }
	c.lookLast(r, held && !s.own.checked && !s.agreed || c.lateness(r) > 0 && slices.ContainsFunc(s.hearers, others))
	if c.now < ripe {
		return
	}
	if c.isSilent(r) && c.now >= s.since+c.patience(r) {
		if witnesses := c.confirmed(r); witnesses != nil {
			p := phaseConvicted
			if held {
				p = phaseFailed
			}
			c.convict(r, p, witnesses)
			return
		}
	}
	if held {
		c.release(r)
	}
}

// verdictAt is when the time for a verdict on a suspect has come.
func (c *Core) verdictAt(r *row) time.Duration {
	if r.phase == phaseHeldBack {
		return max(r.hold.until, min(r.suspicion.since, r.hold.since)+c.patience(r)) // evidence may add time, accusations not
	}
	return r.suspicion.since + c.patience(r)
}

// lookTakes is how long a last look at r takes: next to nothing when its machine refuses the pings. Then it begins when the verdict is due, so that
// it finds a process that has started again until then.
func (c *Core) lookTakes(r *row) time.Duration {
	if s := r.suspicion; s != nil && s.refused {
		return 0
	}
	return c.cfg.Verdicts.ProbeTimeout + c.lateness(r)
}

// patience is how long after suspicion.since a verdict about r must wait. Each kind of evidence has its line here.
func (c *Core) patience(r *row) time.Duration {
	s, v := r.suspicion, c.cfg.Verdicts
	if s == nil { // nobody has accused it
		s = &suspicion{heardOf: neverHeard}
	}
	if s.refused { // the host is up and the process is gone
		return v.Restart
	}
	wait := max(c.silenceWait(s.heardOf-s.since), c.outageAllowance(r)) // the host is silent
	if c.isHeard(s) {                                                   // the process still sends, so it is slow
		wait = max(wait, c.engineTimeout())
	}
	if s.accepted.from != "" { // the host is up and the process is stalled
		wait = max(wait, min(c.longestStall(r), s.accepted.after+c.usualStall()))
	}
	return wait
}

// silenceWait is how long after the accusation a silent host is declared failed, if its last known packet arrived at
// that offset from the accusation.
//
// A member sends a probe in every interval and an accusation takes one more, so the silence is taken to have begun at
// most two intervals earlier: its last packets may have gone to nodes that were cut off with it. Patience is the time
// that evidence to the contrary needs to reach every node.
func (c *Core) silenceWait(lastPacket time.Duration) time.Duration {
	v := c.cfg.Verdicts
	silence := v.Silence
	if v.SilenceGrows {
		silence += c.engineTimeout() - v.EngineTimeout
	}
	return max(v.Patience, silence+max(lastPacket, -2*v.ProbeInterval))
}

func (c *Core) heldCount() int { return c.table.counts[Alive] + c.table.counts[Suspect] }

// reviewAt returns when time alone may change something about a suspect.
func (c *Core) reviewAt(r *row) time.Duration {
	due, ripe := max(r.suspicion.next, c.now+1), c.verdictAt(r)
	times := []time.Duration{ripe - c.lookTakes(r), ripe}
	if r.phase == phaseAccused {
		times = append(times, r.suspicion.since+c.cfg.SuspicionLapse)
	}
	for _, at := range times {
		if at > c.now {
			due = min(due, at)
		}
	}
	return due
}

// Silence never tells a process that crashed from one that pauses, or a network that is cut: that is what patience is for. But when the
// member's machine is up and its process is not, the machine refuses what is sent to it, which it does not while the process merely pauses.
// So a witness that gets no answer listens for that, and a quorum that was refused leaves nothing to wait for but this node's own look:
// neither who heard of the member just before nor who still reads packets that it sent can mean that it runs.

// ProcessGone ends the reason of a verdict that came so. It says what was seen: mostly the process has crashed, but a firewall that
// rejects gossip looks the same.
const ProcessGone = reason.ProcessGone

// ProcessStalled ends the reason of a failure whose member's host accepted a TCP connection while it was suspect.
const ProcessStalled = reason.ProcessStalled

// convict makes r failed on the word of the witnesses: convicted, or failed if the engine has given it up.
func (c *Core) convict(r *row, p phase, witnesses []testimony) {
	s, last, names := r.suspicion, r.suspicion.since, make([]string, len(witnesses))
	for i, w := range witnesses {
		names[i], last = w.witness, max(last, w.at)
	}
	why := reason.Verdict{Accusers: s.accusers, Witnesses: names, Within: last - s.since, Refused: s.refused}
	why.Stalled = s.accepted.from != ""
	c.turn(r, p, r.fact.inc, EntryVerdict, SourceRule, why, names...)
	r.outSince = max(s.since, 1)
	c.totals.tally.Verdicts++
}

// Tally counts what has come of accusations since the start.
type Tally struct {
	Testimonies uint64 // this node's own
	Abstentions uint64 // looks at which this node's controls were silent too
	Verdicts    uint64
	Overturned  uint64 // verdicts after which the member proved itself alive
	HeldBack    uint64 // failures reported by the engine that nobody had confirmed
	Spared      uint64 // those of them that never reached subscribers
	Probations  uint64 // members that came back, or answered too little, and had to prove themselves first
	Unreliable  uint64 // those of them that answered too little
}

// Tally returns the counts so far. They stay 0 without Config.Verdicts.
func (c *Core) Tally() Tally { return c.totals.tally }
