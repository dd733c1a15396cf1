package membership

import (
	"time"

	"heartbeat/membership/internal/reason"
)

// holdBack handles a failure reported by memberlist, and returns false if the caller should apply it unchanged. If
// there is a quorum, this node's own probe found the member silent and the timeout has expired, the failure becomes a
// verdict at once. Otherwise it is hidden from subscribers until judge has that evidence or release lets it through.
//
// memberlist believes any dead message, so one deaf or slow node could remove healthy members everywhere. It also
// trusts its own timers, so an isolated node would declare everyone failed. Hiding dead messages from memberlist too
// made no difference to subscribers, so packets are left unchanged and the member refutes as usual.
func (c *Core) holdBack(r *row, inc uint32) bool {
	if !r.fact.state.held() || c.self == nil {
		return false
	}
	// Of two nodes, there is no witness to wait for. The report still needs this node's own probe, because it may be
	// the stale dead message of a third node that has just returned.
	if s := r.suspicion; c.heldCount() <= 2 && r.missedAt == 0 && s != nil && s.own.checked && s.accepted.from == "" {
		return false
	}
	why := reason.HeldForQuorum
	var own lastLook // keep this node's own findings, whatever the incarnation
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
	if s.own.found != lookingNow && !((s.own.checked || s.own.ahead) && s.own.found == foundSilent) {
		s.own.found = notLooked
	}
	c.write(EntryHeld, r.fact, inc, "", SourceEngine, why)
	r.hold = hold{since: c.now, until: c.now, inc: inc}
	c.suspect(r, phaseHeldBack, inc, "", why)
	c.touch(r)
	return true
}

// silencesAlone is how many final probes and testimonies, in total, must find a member silent when memberlist reports
// it failed without a quorum. Such a report is more often caused by packet loss than by a failure.
const silencesAlone = 3

func (s *suspicion) missingSilences() int { return silencesAlone - s.own.silences - len(s.testimonies) }

// probesAhead reports whether this node makes the probes that release needs before memberlist reports the failure.
// Plain memberlist members do not testify, so among them there is often no quorum. With Verdicts.SilenceGrows the
// timeout is already as long as memberlist's, and probes after the report would make this node the last to notice.
func (c *Core) probesAhead(r *row) bool {
	return c.cfg.Verdicts.SilenceGrows && r.phase == phaseAccused && !r.suspicion.refused && c.confirmed(r) == nil
}

// probeLead is how long before the end of r's timeout the final probes begin.
func (c *Core) probeLead(r *row, ahead bool) time.Duration {
	if !ahead {
		return c.lookTakes(r)
	}
	return c.lookTakes(r) * time.Duration(max(1, silencesAlone-len(r.suspicion.testimonies)))
}

// release applies a held-back failure that no quorum has confirmed. It does so when silencesAlone probes have found the
// member silent while their controls answered (one probe, if this node sees no majority), or after longestSuspicion
// even if the member answers. Without controls, paused observers declared ten healthy members failed per run. One
// silent probe of three pings is not enough under 10% loss.
func (c *Core) release(r *row) {
	s, v, p, since := r.suspicion, c.cfg.Verdicts, c.panel(r, r.suspicion.inc), r.hold.since
	alone := s.missingSilences() <= 0 || !p.majority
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
		c.lookLast(r, !s.own.checked && !s.reach.agreed)
	} else if s.own.found != lookingNow {
		s.own.found, r.hold.until = notLooked, c.now+v.Patience // this node then probes again
	}
}
