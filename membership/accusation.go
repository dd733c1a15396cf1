package membership

import (
	"math"
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// suspicion is the evidence against one member at one incarnation.
type suspicion struct {
	inc uint32
	// since is when the first accusation at inc was made. With verdicts, the first accusation by another node restarts
	// it (see seconded), and witnesses may move it earlier (see backdate).
	since    time.Duration
	next     time.Duration // when to review it next; 0 until it is first settled
	accusers []string      // at most maxAccusers, in order of arrival

	// With verdicts only:
	first       time.Duration // like since, but never backdated
	alone       bool          // this node is the only accuser
	testimonies []testimony   // at most maxTestimonies, of different witnesses, in order of arrival
	refused     bool          // its host refused a quorum's packets: the host is up, the process is not
	// heardOf is when any node last received a packet from it before the accusation, or neverHeard.
	heardOf  time.Duration
	hearers  []string // at most maxHearers members that still receive its packets, in order of arrival
	accepted acceptance
	shared   sharing
	witness  witnessing
	own      lastLook
	reach    reachability
}

// testimony is a witness's finding that the subject did not answer.
type testimony struct {
	witness string
	at      time.Duration // when it arrived
	refused bool          // the subject's machine refused what the witness sent
}

// Bounds on the evidence about one member. memberlist needs 2 or 3 confirmations, and a verdict about 5 witnesses.
// Testimonies are accepted from twice the default of 8 witnesses, because another view may choose others. One hearer
// that is not itself accused is enough.
const (
	maxAccusers    = 16
	maxTestimonies = 16
	maxHearers     = 4
)

const neverHeard = math.MinInt64 / 2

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
	c.accusedOnTrial(r, in.Incarnation, in.Accuser)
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
		if in.Accuser == c.cfg.Self {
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
			r.suspicion.shared.untold = ownAccusation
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
		r.suspicion = &suspicion{inc: inc, since: c.now, first: c.now, heardOf: neverHeard, witness: witnessing{fresh: true}}
		r.past.hostUp = r.past.hostUp && before != nil
		// keep this node's own findings: any node can accuse at any incarnation
		if r.phase == phaseHeldBack && before != nil {
			r.suspicion.own = before.own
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
	if accuser != c.cfg.Self {
		c.seconded(s)
	} else if c.cfg.Verdicts != nil && len(s.accusers)+len(s.testimonies) == 0 {
		s.alone = true
	}
	s.accusers = append(s.accusers, accuser)
	s.witness.fresh = true
	c.write(EntryAccused, r.fact, in.Incarnation, accuser, in.Source, why)
	c.blamed(r, accuser)
	c.touch(r)
}

// seconded restarts the timeout when a second node joins this node's accusation. A slow node finds many members silent,
// and it reads their refutations as late as it reads the other node's accusation.
func (c *Core) seconded(s *suspicion) {
	if s.alone {
		s.alone, s.since, s.first = false, c.now, c.now
	}
}
