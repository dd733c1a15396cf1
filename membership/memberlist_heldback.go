package membership

import "heartbeat/membership/internal/reason"

// memberlist believes any dead message, so one deaf or slow node could remove healthy members everywhere. It also
// trusts its own timers, so an isolated node would declare everyone failed. Its reports are therefore held back:
// subscribers see a suspect until this node has evidence of its own (rule 9).
//
// That takes three unanswered probes. Each testimony replaces one of them, but never the last. One is enough in a
// minority, and for the survivor of two, but the timeout still applies. A suspect that is still heard gets one probe
// that waits 4 s. If the member answers directly but never refutes, the report is applied after the longest suspicion
// timeout.

// holdBack handles a failure that memberlist reported.
func (c *Core) holdBack(r *row, inc uint32) {
	why, before := reason.HeldForQuorum, r.suspicion
	if before != nil && before.inc >= inc && c.getsWitnesses(before) {
		switch q := c.checkQuorum(r); {
		case c.verdictIsDue(r, q):
			c.convict(r, q.quorum, true)
			return
		case q.reached():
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
}

// confirmsReport reports whether a failure that memberlist reported stands without a quorum (rule 9).
func (c *Core) confirmsReport(r *row, q quorumCheck) bool {
	switch s := r.suspicion; {
	case c.now < c.verdictAt(r):
		return false
	case q.standing == pair && s.own.witnessed && !s.stalled() && r.missedAt == 0: // there is no witness to wait for
		return true
	case c.isSilent(r) && (q.standing != majority || s.own.silences >= c.finalProbes(r)):
		return true
	}
	return c.holdIsOver(r)
}

// holdIsOver bounds the time for which a member that memberlist rejects, and that therefore cannot refute, is listed.
// It spares a member that answers through a relay, because older relays do not pass on its refutation.
func (c *Core) holdIsOver(r *row) bool {
	return c.now >= c.holdEnd(r) && !(c.relayed(r) && r.suspicion.own.final == foundAnswering)
}
