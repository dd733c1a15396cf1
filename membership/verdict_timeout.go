package membership

import (
	"cmp"
	"time"

	"heartbeat/membership/internal/reason"
)

// This file turns evidence into deadlines (rules 6 and 7). It writes nothing.
//
// After congestion, a slow or stalled suspect gets half of the longest suspicion, because its probes may have been
// postponed (capacity.yaml).

// timeout is a wait for a verdict, with the case that selected it.
type timeout struct {
	length time.Duration
	// usual is the length for a crash, a power loss or a first stall. If length is more, extension says why.
	usual     time.Duration
	extension reason.Extension
}

func usualTimeout(length time.Duration) timeout { return timeout{length: length, usual: length} }

func (t *timeout) extend(to time.Duration, because reason.Extension) {
	if to > t.length {
		t.length, t.extension = to, because
	}
}

// timeout returns how long after suspicion.since a verdict about r must wait. Each kind of evidence has its line here.
func (c *Core) timeout(r *row) timeout {
	s := r.suspicion
	if s == nil { // nobody has accused it
		s = &suspicion{heardOf: neverHeard}
	}
	if s.refused { // the host is up and the process is gone
		return usualTimeout(c.cfg.Verdicts.Restart)
	}
	usual := c.silenceWait(s.heardOf - s.since) // the host is silent
	// One connection proves a stall only for usualStall: the process may have died since.
	proven := s.accepted.after + c.usualStall()
	if s.stalled() {
		usual = max(usual, min(c.firstStall(), proven))
	}
	if s.grouped { // nodes do not gossip its last packet, which may have come just before the first accusations
		usual = max(usual, c.silenceWait(-c.cfg.Verdicts.ProbeInterval))
	}
	t := usualTimeout(usual)
	t.extend(c.outageAllowance(r), reason.EarlierSilence)
	if c.isHeard(s) { // the process still sends, so it is slow
		t.extend(c.engineTimeout(), reason.StillSending)
	}
	if s.stalled() {
		t.extend(min(c.allowance(r), proven), reason.EarlierSilence)
	}
	// A slow survivor of two reads its dead peer's last packets late, and must not wait for that (slow-survivor.yaml).
	mayBeSlow := s.stalled() || (c.isHeard(s) && c.heldCount() > 2)
	if mayBeSlow && c.now < c.afterCongestion(0) { // it may be as overloaded as this node was
		t.extend(c.longestSuspicion()/2, reason.Congestion)
	}
	if s.grouped {
		t.extend(c.waveWait(), reason.Congestion)
	}
	return t
}

// waveWait is the timeout while a suspect's refutation may be queued behind others (rule 15). A congested node reads
// refutations in bursts, so it also waits before the first one, and a pause in them does not end its wait.
func (c *Core) waveWait() time.Duration {
	var pause time.Duration
	if c.now < c.mass.congestedUntil {
		pause = c.engineTimeout()
	}
	if c.mass.waveUntil != 0 && c.now < c.mass.waveUntil+pause {
		return c.longestSuspicion()
	}
	return pause
}

// absenceTimeout returns how long after absence.since this node's confirming probes begin (rule 14). A round begins at
// least a probe interval after the failure.
func (c *Core) absenceTimeout(r *row, a *absence, inMajority bool) timeout {
	s := r.suspicion
	stalled := a.stalled || s.stalled()
	afterStall := func(stall time.Duration) time.Duration {
		if !inMajority {
			stall = min(stall, c.longestSuspicion())
		}
		return stall + c.roundLength()/2 // the mark of a process that resumes must spread
	}
	t := usualTimeout(c.silenceWait(-c.cfg.Verdicts.ProbeInterval))
	if stalled {
		t = usualTimeout(max(t.usual, afterStall(c.firstStall())))
		t.extend(afterStall(c.longestStall(r)), reason.EarlierSilence)
	}
	if allowance := c.outageAllowance(r); allowance >= r.past.stall { // or it would not cover another such outage either
		t.extend(allowance, reason.EarlierSilence)
	}
	if len(s.hearers) > 0 {
		t.extend(c.engineTimeout(), reason.StillSending)
	}
	mayReturn := len(s.hearers) > 0 || c.now < c.rounds.returnsUntil
	if (stalled || mayReturn) && c.now < c.afterCongestion(0) { // it may be as overloaded as this node was
		t.extend(c.longestSuspicion()/2, reason.Congestion)
	}
	return t
}

// verdictAt returns the earliest time for a verdict on a suspect.
func (c *Core) verdictAt(r *row) time.Duration {
	since := r.suspicion.since
	if r.phase == phaseHeldBack { // evidence can extend the wait, but new accusations cannot
		since = min(since, r.hold.since)
	}
	return since + c.timeout(r).length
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

// engineTimeout is memberlist's shortest suspicion in a cluster of this size.
func (c *Core) engineTimeout() time.Duration {
	return grown(c.cfg.Verdicts.EngineTimeout, c.heldCount())
}

// usualStall is the default of Verdicts.Stall. The extra interval makes up for the ring, which accuses sooner than
// memberlist's random probes.
func (c *Core) usualStall() time.Duration { return c.engineTimeout() + c.cfg.Verdicts.ProbeInterval }

// firstStall is the timeout for a stalled process that has no history.
func (c *Core) firstStall() time.Duration { return cmp.Or(c.cfg.Verdicts.Stall, c.usualStall()) }

// longestStall is how long a verdict on r waits if its host keeps accepting connections.
func (c *Core) longestStall(r *row) time.Duration { return max(c.firstStall(), c.allowance(r)) }

// needsRenewal says whether the evidence of r's stall is aging and would expire before the longest wait is over.
func (c *Core) needsRenewal(r *row) bool {
	s := r.suspicion
	return s.stalled() && !s.refused && s.accepted.after+c.usualStall() < c.longestStall(r) &&
		c.now-s.since >= s.accepted.after+c.usualStall()/3
}

// longestSuspicion is memberlist's timeout for an unconfirmed suspicion in a cluster of this size.
func (c *Core) longestSuspicion() time.Duration {
	longest := grown(c.cfg.LongestSuspicion, c.table.members())
	if c.cfg.SuspicionLapse > 0 {
		longest = min(longest, c.cfg.SuspicionLapse)
	}
	return longest
}

// holdEnd is when a held-back failure is applied without this node's confirmation (rule 9).
func (c *Core) holdEnd(r *row) time.Duration {
	since := r.hold.since
	if r.missedAt != 0 && c.cfg.Verdicts.quorumOf(c.available(r)) == 0 {
		since = min(since, r.missedAt)
	}
	if s := r.suspicion; s.stalled() { // it could not refute meanwhile
		since += min(s.accepted.after, c.longestStall(r))
	}
	end := since + c.longestSuspicion()
	if c.manyRefutations() {
		return min(c.afterCongestion(end), end+2*c.longestSuspicion())
	}
	return min(c.afterCongestion(end), end+c.longestSuspicion()/2) // a flood must not hide a failure for long
}

// unheardAt is when a member fails that has been silent in every isolation check (rule 10).
func (c *Core) unheardAt(r *row) time.Duration {
	return c.afterCongestion(r.missedAt + c.longestSuspicion())
}

// recheckEvery is how often an open suspicion is reviewed, because the witnesses change as members fail.
const recheckEvery = 500 * time.Millisecond

// reviewAt returns when a suspect's timer should next expire.
func (c *Core) reviewAt(r *row) time.Duration {
	if !c.getsWitnesses(r.suspicion) {
		every := recheckEvery
		if r.suspicion.absent && r.phase == phaseAccused && r.missedAt == 0 { // only the rounds can decide
			every = 4 * c.roundLength()
		}
		return (c.now/every + 1) * every // all at once, to save wakeups
	}
	due := max(r.suspicion.next, c.now+1)
	for _, at := range []time.Duration{c.finalProbesAt(r), c.verdictAt(r), r.suspicion.since + c.cfg.SuspicionLapse} {
		if at > c.now {
			due = min(due, at)
		}
	}
	return due
}
