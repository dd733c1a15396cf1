package membership

import (
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// recheckEvery is how often an open suspicion is reviewed, because the witnesses change as members fail.
const recheckEvery = 500 * time.Millisecond

// follow acts on new evidence against a suspect, or on its expired timer.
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
	s.refused = s.refused || c.refused(s) // stays set even if those witnesses fail later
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

// judge reaches a verdict on r once the timeout has expired and the evidence is complete. Whatever the witnesses
// report, there is no verdict on a member that answers this node's final probe, which is timed to end with the timeout.
// Only a failure reported by memberlist can bypass this rule: see release.
func (c *Core) judge(r *row) {
	s, held, ripe := r.suspicion, r.phase == phaseHeldBack, c.verdictAt(r)
	ahead := c.probesAhead(r)
	if c.now < ripe-c.probeLead(r, ahead) || len(s.testimonies) < 2 && !held && !s.own.checked {
		return
	}
	if !held && !s.refused && !c.isHeard(s) && !c.panel(r, s.inc).majority { // no probe could lead to a verdict
		return
	}
	// If others hear the suspect, it is slow. If this node is slow too, it sees no ack at all, so it needs controls.
	others := func(hearer string) bool { return hearer != c.cfg.Self }
	if ahead && s.own.found != lookingNow {
		if c.isSilent(r) && (!s.own.ahead || s.missingSilences() > 0) {
			s.own.found = notLooked
		}
		s.own.ahead = true
	}
	unchecked := (held || s.own.ahead) && !s.own.checked && !s.reach.agreed
	c.lookLast(r, unchecked || c.lateness(r) > 0 && slices.ContainsFunc(s.hearers, others))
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

// verdictAt returns the earliest time for a verdict on a suspect.
func (c *Core) verdictAt(r *row) time.Duration {
	if r.phase == phaseHeldBack {
		// evidence can extend the wait, but new accusations cannot
		return max(r.hold.until, min(r.suspicion.since, r.hold.since)+c.patience(r))
	}
	return r.suspicion.since + c.patience(r)
}

// lookTakes is the duration of a final probe of r. It is zero if r's host refuses pings. The probe then starts when the
// verdict is due, so it finds a process that has restarted in the meantime.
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
	least, silence := v.Patience, v.Silence
	if v.SilenceGrows {
		least, silence = max(least, c.engineTimeout()), silence+c.engineTimeout()-v.EngineTimeout
	}
	return max(least, silence+max(lastPacket, -2*v.ProbeInterval))
}

func (c *Core) heldCount() int { return c.table.counts[Alive] + c.table.counts[Suspect] }

// reviewAt returns when a suspect's timer should next expire.
func (c *Core) reviewAt(r *row) time.Duration {
	due, ripe := max(r.suspicion.next, c.now+1), c.verdictAt(r)
	times := []time.Duration{ripe - c.probeLead(r, c.probesAhead(r)), ripe}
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

// Silence cannot distinguish a crash from a pause or a partition, which is why a verdict has a timeout. But a host
// whose process is gone refuses packets, and a host whose process is paused does not. A witness that gets no answer
// therefore listens for refusals. Once a quorum has been refused, the verdict needs only Verdicts.Restart and this
// node's own probe: packets that the member sent earlier no longer suggest that it is running.

// ProcessGone ends the reason of a verdict based on refused packets. It states only the observation: the process has
// usually crashed, but a firewall that rejects gossip looks the same.
const ProcessGone = reason.ProcessGone

// ProcessStalled ends the reason of a failure whose member's host accepted a TCP connection while it was suspect.
const ProcessStalled = reason.ProcessStalled

// convict marks r failed on the witnesses' evidence. p is phaseConvicted, or phaseFailed if memberlist has already
// declared r dead.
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

// Tally counts the outcomes of accusations since startup.
type Tally struct {
	Testimonies uint64 // this node's own
	Abstentions uint64 // probes in which this node's controls were silent too
	Verdicts    uint64
	Overturned  uint64 // verdicts after which the member proved itself alive
	HeldBack    uint64 // failures reported by memberlist that were held back
	Spared      uint64 // held-back failures that never reached subscribers
	Probations  uint64 // probations for flapping or for answering few probes
	Unreliable  uint64 // probations for answering few probes
}

// Tally returns the counts so far. They stay 0 without Config.Verdicts.
func (c *Core) Tally() Tally { return c.totals.tally }
