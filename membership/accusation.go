package membership

import (
	"math"
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// suspicion is the evidence against one member at one incarnation.
type suspicion struct {
	inc      uint32
	since    time.Duration // the first accusation at inc; with verdicts by another node, once there is one (seconded), and as witnesses know it (backdate)
	next     time.Duration // when to look at it anew; 0 until that is settled for the first time
	accusers []string      // at most maxAccusers, in order of arrival

	// With verdicts only:
	first       time.Duration // like since, but as it was heard here
	alone       bool          // nobody accuses it but this node
	testimonies []testimony   // at most maxTestimonies, of different witnesses, in order of arrival
	refused     bool          // its machine refused the packets of a quorum: it is up, and the process is not
	heardOf     time.Duration // when a packet of it arrived anywhere before the accusation; neverHeard if nobody says so
	hearers     []string      // at most maxHearers members where packets of it still arrive, in order of arrival
	accepted    acceptance
	untold      untold
	relayed     quorumKind // the best quorum that this node has passed on
	gossiped    signs      // the signs of life that it has passed on
	witness     witnessing
	own         lastLook
	check       finding // this node's [Check]
	expired     bool    // see expireWithoutMajority
	agreed      bool    // a quorum and this node's own probe found it silent, and it has not answered since
}

// testimony is a witness's finding that the subject did not answer.
type testimony struct {
	witness string
	at      time.Duration // when it arrived
	refused bool          // the subject's machine refused what the witness sent
}

// Bounds of the evidence about one member. The engine asks for 2 or 3 confirmations, and a verdict takes about 5 witnesses; as many
// may testify as another view may have chosen, for the default of 8; and one hearer that is not accused itself is enough.
const (
	maxAccusers    = 16
	maxTestimonies = 16
	maxHearers     = 4
)

const neverHeard = math.MinInt64 / 2

// accused takes an accusation that the tap saw.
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
		if r.fact.state == Suspect { // it refuted in between, unseen: the evidence starts anew, though it was suspect here all along
			note = reason.AccusedAnew
		}
		c.addAccuser(r, in, note)
		c.suspect(r, phaseAccused, in.Incarnation, in.Accuser, why)
		if in.Accuser == c.cfg.Self && in.Source == SourceOutbound { // anybody may send what says that this node accuses
			r.suspicion.untold = ownAccusation
		}
	}
}

// suspect makes a held member a suspect at inc, accused or held back, and tells so if it was none. Its evidence is there already.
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

// evidence returns that against r, which starts anew when the incarnation is higher.
func (c *Core) evidence(r *row, inc uint32) *suspicion {
	if before := r.suspicion; before == nil || inc > before.inc {
		r.suspicion = &suspicion{inc: inc, since: c.now, first: c.now, heardOf: neverHeard, witness: witnessing{fresh: true}}
		r.past.hostUp = r.past.hostUp && before != nil
		if r.phase == phaseHeldBack && before != nil { // what this node found itself stands: anybody may accuse at any incarnation
			r.suspicion.own = before.own
		}
	}
	return r.suspicion
}

// addAccuser adds one accuser to the evidence against r.
// Repetitions and what is over the bound leave no trace: suspect messages are relayed many times.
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

// seconded takes that another node accuses as well. The patience counts from there: a node that reads late finds many
// silent, and when others do at last, their refutation is as late here as the accusation.
func (c *Core) seconded(s *suspicion) {
	if s.alone {
		s.alone, s.since, s.first = false, c.now, c.now
	}
}
