package membership

import "heartbeat/membership/internal/reason"

// holdBack weighs a failure that the engine reports, and says whether it is dealt with. It is passed on at once, as a verdict, if all that
// one takes is there: a quorum, this node's own look, and the wait. Else it is held back from subscribers, until judge finds all that or
// release lets it go. The engine believes any dead message, so one deaf or slow node would make healthy ones vanish for everybody; and it
// believes its own timers, so a node that is cut off would hold everybody failed. To keep such a message from the engine as well came out
// the same for subscribers, so packets stay as they are, and the member refutes what it was accused of.
func (c *Core) holdBack(r *row, inc uint32) bool {
	if !r.fact.state.held() || c.self == nil {
		return false
	}
	stalled := r.suspicion != nil && r.suspicion.accepted.from != ""
	if c.heldCount() <= 2 && r.missedAt == 0 && !stalled { // no witnesses, and no reason to doubt it
		return false
	}
	why := reason.HeldForQuorum
	var own lastLook // what this node found itself stands, whatever the incarnation
	if s := r.suspicion; s != nil {
		own = s.own
		if witnesses := c.confirmed(r); s.inc >= inc && witnesses != nil {
			if c.isSilent(r) && c.now >= s.since+c.patience(r) {
				c.convict(r, phaseFailed, witnesses)
				return true
			}
			why = reason.HeldForTime
		}
	}
	c.totals.tally.HeldBack++
	s := c.evidence(r, inc)
	s.own, s.witness.fresh = own, true
	if s.own.found != lookingNow && !(s.own.checked && s.own.found == foundSilent) {
		s.own.found = notLooked
	}
	c.write(EntryHeld, r.fact, inc, "", SourceEngine, why)
	r.hold = hold{since: c.now, until: c.now, inc: inc}
	c.suspect(r, phaseHeldBack, inc, "", why)
	c.touch(r)
	return true
}

// silencesAlone is how many probes, last looks and testimonies together, must find a member silent when the engine reports it failed though
// witnesses enough for a quorum did not confirm it: that is more often the work of lost packets than a failure.
const silencesAlone = 3

// release passes on a failure that was held back and that no quorum confirms, if it is time to: when silencesAlone probes
// found the member silent and the controls not (one look, where this node sees no majority), and after longestSuspicion even if it answers.
// It takes controls, for frozen observers called ten healthy members failed a run without them; and three silences, each of three pings,
// for with 10 % loss one is not enough.
func (c *Core) release(r *row) {
	s, v, p, since := r.suspicion, c.cfg.Verdicts, c.panel(r, r.suspicion.inc), r.hold.since
	alone := s.own.silences+len(s.testimonies) >= silencesAlone || !p.majority
	if r.missedAt != 0 && p.quorum == 0 {
		since = min(since, r.missedAt)
	}
	if s.accepted.from != "" { // it could not refute while it was stalled
		since += min(s.accepted.after, c.longestStall(r))
	}
	if c.isSilent(r) && alone || c.now-since >= c.longestSuspicion() {
		c.gone(r, Claim{r.fact.inc, Failed})
		return
	}
	if s.own.found == foundAnswering && c.now-r.hold.since >= v.Patience {
		c.effects = append(c.effects, Reconcile{Target{r.fact.name, r.fact.addr}})
	}
	if s.own.found == foundSilent || s.own.found == foundNobody {
		s.own.found = notLooked
		c.lookLast(r, !s.own.checked && !s.agreed)
	} else if s.own.found != lookingNow {
		s.own.found, r.hold.until = notLooked, c.now+v.Patience // and then this node looks again
	}
}
