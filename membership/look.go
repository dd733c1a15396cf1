package membership

import (
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// A node probes a suspect for one of two reasons: as a witness, with controls, in order to testify; or as a final check
// before it notifies subscribers, because a node must not declare a member failed that answers it.

// maxLooks limits the probes in progress that need a majority of their controls. maxLastLooks limits the others, and
// separately those that wait for late acks. A probe over the limit waits for the next recheck.
const (
	maxLooks     = 16
	maxLastLooks = 64
)

// look is a probe in progress, sent as a witness or as the final check before a verdict.
type look struct {
	subject    string
	inc        uint32
	last       bool
	controlled bool          // most of its controls must answer
	alone      bool          // every other member was accused or gone when it began
	waits      bool          // it waits for late acks; such probes are slow, so they have their own limit
	givenUp    time.Duration // when its outcome is no longer waited for
}

// witnessing is this node's state as a witness of one suspicion.
type witnessing struct {
	at        time.Duration // when it last probed; 0 = never
	fresh     bool          // there is a reason to probe
	abstained int           // how often its controls were silent too
	synced    bool          // it has asked for a state exchange with the suspect
}

// lastLook is this node's final probe before it notifies subscribers of a failure.
type lastLook struct {
	found    finding
	at       time.Duration // when it began
	wait     time.Duration // for how long it waits for late answers
	silences int           // consecutive final probes that found the member silent
	// checked says that the member was silent in a probe whose controls answered, and has not answered since. Only
	// witnesses get that far before memberlist gives up. It spares them the wait for slow controls afterwards.
	checked bool
	// ahead says that the probe was made for a failure that memberlist had yet to report: see probesAhead.
	ahead bool
}

// finding is the state or result of a probe.
type finding uint8

const (
	notLooked finding = iota
	lookingNow
	foundSilent
	foundAnswering
	foundNobody // neither it nor the controls: the fault may be this node's
)

// begin records a probe and requests it from the owner, unless the same probe or too many are in progress. wait is how
// long late acks still count.
func (c *Core) begin(r *row, last, controlled bool, wait time.Duration) bool {
	c.looking = slices.DeleteFunc(c.looking, func(l look) bool { return c.now >= l.givenUp })
	l := look{subject: r.fact.name, inc: r.suspicion.inc, last: last, controlled: controlled, waits: wait > 0, givenUp: c.now + 6*c.cfg.Verdicts.ProbeInterval + wait}
	l.alone = c.table.counts[Alive] == 1
	alike, most := 0, maxLastLooks
	if l.controlled && !l.waits {
		most = maxLooks
	}
	for _, other := range c.looking {
		if other.last == last && other.subject == l.subject && other.inc == l.inc {
			return false
		}
		if other.controlled == l.controlled && other.waits == l.waits {
			alike++
		}
	}
	if alike >= most || c.self.fact.state != Alive {
		return false
	}
	c.looking = append(c.looking, l)
	// Of two nodes, one silent probe decides, so it must try TCP even if an earlier connection got no reply in time.
	connect := !r.suspicion.refused && (r.suspicion.accepted.from == "" || c.needsRenewal(r) || c.heldCount() == 2)
	probe := Probe{Subject: Target{r.fact.name, r.fact.addr}, Incarnation: l.inc, Last: last, Wait: wait, Connect: connect}
	if controlled || !r.suspicion.refused { // a node that is cut off has missed the refutation and finds everybody silent
		probe.Controls, probe.AnyControl = c.controls(r, l.inc), !controlled
	}
	c.effects = append(c.effects, probe)
	return true
}

// lookAsWitness probes a suspect if this node is a witness and has a reason to testify or evidence of a stall to renew.
func (c *Core) lookAsWitness(r *row) {
	s := r.suspicion
	renew, testify := c.needsRenewal(r), s.witness.fresh && s.by(c.cfg.Self) == nil
	if !renew && !testify || s.witness.at != 0 && c.now-s.witness.at < c.cfg.Verdicts.ProbeInterval {
		return
	}
	if p := c.panel(r, s.inc); slices.Contains(p.witnesses, c.self) && c.begin(r, false, true, 0) {
		s.witness.at, s.witness.fresh = c.now, false
	}
}

// fetchRefutation lets a witness exchange state, once, with a suspect that answered it and whose refutation is overdue.
// A member refutes only once, and gossip can miss a node. The stale suspicion would shorten the member's next timeout.
func (c *Core) fetchRefutation(r *row) {
	s := r.suspicion
	answered := r.phase == phaseAccused && s.witness.at != 0 && s.own.found == foundAnswering
	if answered && !s.witness.synced && c.now-s.own.at >= 2*c.cfg.Verdicts.Patience {
		s.witness.synced = true
		c.effects = append(c.effects, Reconcile{Target{r.fact.name, r.fact.addr}})
	}
}

// lookLast starts a final probe of r, unless one is in progress or recent enough. If controlled is set, most controls
// must answer; otherwise any one is enough.
func (c *Core) lookLast(r *row, controlled bool) {
	s, v, wait := r.suspicion, c.cfg.Verdicts, c.lateness(r)
	recent := c.now-s.own.at <= v.Patience+v.ProbeTimeout+s.own.wait
	if s.own.found == notLooked || !recent || s.own.found == foundSilent && s.own.wait < wait || s.own.found == foundNobody && r.phase != phaseHeldBack {
		s.own.found = notLooked
		if c.begin(r, true, controlled, wait) {
			s.own.found, s.own.at, s.own.wait = lookingNow, c.now, wait
		}
	}
}

// lateness is how long a final probe of r waits for late acks. A member that is still heard is slow, not crashed. Its
// acks arrive after the probe timeout, and they show a node that missed the refutation that it is alive. Once one probe
// has waited, all later ones do. Otherwise hearers that are intermittently accused themselves would restart the probe
// forever.
func (c *Core) lateness(r *row) time.Duration {
	if s := r.suspicion; !s.refused && (s.own.wait > 0 || c.isHeard(s)) {
		return min(c.cfg.Verdicts.Silence, c.cfg.Verdicts.EngineTimeout)
	}
	return 0
}

// isSilent reports whether this node's final probe found r silent.
func (c *Core) isSilent(r *row) bool {
	return r.suspicion.own.found == foundSilent && r.suspicion.own.wait >= c.lateness(r)
}

// probed records the result of a probe.
func (c *Core) probed(in Probed) {
	i := slices.IndexFunc(c.looking, func(l look) bool {
		return l.subject == in.Subject && l.inc == in.Incarnation && l.last == in.Last
	})
	if i < 0 {
		return
	}
	r := c.table.get(in.Subject)
	if in.Early { // an early result is enough if the member's host refuses packets
		if r != nil && r.phase == phaseAccused && r.suspicion.inc == in.Incarnation && in.Refused {
			c.foundSilent(r, in)
		}
		return
	}
	alone := c.looking[i].alone
	c.looking = slices.Delete(c.looking, i, i+1)
	if r == nil || (r.fact.state != Suspect || r.suspicion.inc != in.Incarnation && !(in.Last && r.phase == phaseHeldBack)) && !r.relays(in.Incarnation) {
		return
	}
	s := r.suspicion
	switch {
	case in.Answered:
		c.answered(r)
		if r.phase == phaseConvicted { // the verdict was based on this probe's early result
			c.effects = append(c.effects, Reconcile{Target{r.fact.name, r.fact.addr}})
		}
	case in.Refused: // the refusal arrived, so no control is needed
		c.foundSilent(r, in)
	case alone && c.table.counts[Alive] > 1: // others are back, so this node was cut off and the silence proves nothing
		s.own.found, s.own.silences, s.own.checked = foundNobody, 0, false
	case in.Deaf():
		if in.Last {
			s.own.found = foundNobody
		}
		s.witness.abstained++
		s.witness.fresh = true
		c.totals.tally.Abstentions++
		c.write(EntryAbstained, r.fact, in.Incarnation, c.self.fact.name, SourceRule,
			reason.Abstained{Controls: in.ControlsAsked, Answering: in.ControlsAnswered})
	default:
		c.foundSilent(r, in)
	}
	r.lost = r.missedAt != 0 || r.phase == phaseHeldBack && (s.own.found == foundSilent || s.own.found == foundNobody)
	c.touch(r)
}

// answered records that the suspect answered a probe of this node.
func (c *Core) answered(r *row) {
	s := r.suspicion
	s.own, s.reach.check = lastLook{found: foundAnswering, at: c.now, wait: s.own.wait}, foundAnswering
	c.write(EntryAnswered, r.fact, s.inc, c.self.fact.name, SourceRule, reason.Answered)
	c.prompt(r)
}

// foundSilent records that r did not answer. If this node probed as a witness, it testifies.
func (c *Core) foundSilent(r *row, in Probed) {
	s := r.suspicion
	switch {
	case !in.Last:
		s.own.checked = true
		if c.panel(r, s.inc).quorum == 0 { // this node may be cut off, and its testimony must not spread after healing
			s.refused = s.refused || in.Refused
			c.touch(r)
			return
		}
		why := reason.Testified{Controls: in.ControlsAsked, Answering: in.ControlsAnswered, Refused: in.Refused}
		c.addTestimony(r, in.Incarnation, testimony{witness: c.cfg.Self, refused: in.Refused}, why)
	case !in.Early:
		s.own.found = foundSilent
		if c.isSilent(r) {
			s.own.silences++
		}
	case s.own.found == lookingNow && s.refused: // otherwise a newer result has arrived since the probe began
		s.own.found = foundSilent
		c.touch(r)
	}
}
