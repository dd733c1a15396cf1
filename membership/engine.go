package membership

import (
	"cmp"
	"maps"
	"net/netip"
	"time"

	"heartbeat/membership/internal/reason"
)

// joined starts a new life of a member, whatever was known of it.
func (c *Core) joined(in Joined) {
	// Room is kept for this node itself, which may join its own table last.
	limit := c.cfg.MaxMembers
	if c.self == nil && in.Name != c.cfg.Self {
		limit--
	}
	c.makeRoom(in.Name, limit)
	r := c.admit(in.Name, limit)
	if r == nil {
		return
	}
	before := r.fact.state
	if before == Alive {
		c.update(r, Updated(in))
		return
	}
	f := c.newFact(r, in.Addr, in.Tags, cmp.Or(in.Incarnation, r.rumour))
	if f.local = in.Name == c.cfg.Self; f.local {
		c.self = r
	}
	defer r.meet(in.Life) // what follows takes it for one that came back
	anew := r.another(in.Life)
	if !anew { // a crash and a start are no stall
		c.overturned(r)
	}
	if r.phase == phaseHeldBack { // subscribers never hear of its failure. The engine takes a member back only at a higher incarnation
		c.totals.tally.Spared++
		c.spared(r)
		f.inc = max(f.inc, r.hold.inc+1) // an accusation may have raised the fact's since
		c.become(r, phaseAlive, f)
		c.report(r.fact, before, EntryRefuted, SourceEngine, reason.RefutedWhileHeld, f.name)
		return
	}
	if !anew && c.tries(r, f) {
		return
	}
	c.become(r, phaseAlive, f)
	c.report(r.fact, before, EntryJoined, SourceEngine, joinReason(before, f.local))
}

// newFact is what is known of a member that somebody tells of anew, as of now.
func (c *Core) newFact(r *row, addr netip.AddrPort, tags map[string]string, inc uint32) fact {
	f := fact{name: r.fact.name, addr: addr, tags: c.boundedTags(tags), since: c.now, firstSeen: r.fact.firstSeen, inc: inc}
	if r.fact.state == 0 {
		f.firstSeen = c.now
	}
	return f
}

func joinReason(before State, local bool) reason.Reason {
	switch {
	case local && before == 0:
		return reason.Started
	case before == Failed:
		return reason.JoinedAfterFailure
	case before == Left:
		return reason.JoinedAfterLeave
	case before == Suspect:
		return reason.JoinedWhileSuspect
	}
	return reason.Joined
}

// updated takes a new address or new tags. For a member not held here the engine's word
// means that its joining was missed.
func (c *Core) updated(in Updated) {
	if r := c.table.get(in.Name); r != nil && r.fact.state.held() {
		c.update(r, in)
		return
	}
	c.joined(Joined(in))
}

// update takes address, tags and incarnation of a member that is held.
func (c *Core) update(r *row, in Updated) {
	defer r.meet(in.Life) // the tap, or what follows, may take a new process for the end of a stall
	// The engine reports a member only when it has just heard it say that it is alive.
	c.heardAlive(r, in.Incarnation, SourceEngine)

	f := *r.fact
	f.addr, f.tags = in.Addr, c.boundedTags(in.Tags)
	what := reason.Updated{From: r.fact.addr, To: f.addr, Tags: !maps.Equal(f.tags, r.fact.tags)}
	if what.From == what.To && !what.Tags {
		return
	}
	c.become(r, r.phase, f)
	c.report(r.fact, f.state, EntryUpdated, SourceEngine, what)
}

// engineGone takes the engine's word that a member failed or left. An incarnation that
// is older than the known one does not weaken it: the tap may be ahead of the engine.
func (c *Core) engineGone(name string, claim Claim) {
	r := c.table.get(name)
	if r == nil || r.fact.state == 0 || r.fact.local && claim.State == Failed {
		return
	}
	if r.fact.state.gone() && r.phase.engineHolds() { // it was gone for this node already
		if r.phase == phaseProbation {
			r.past.fellAt = r.trial.clean
		}
		p, _ := ended(r.fact.state)
		c.become(r, p, *r.fact)
	}
	if r.pruning {
		c.prune(name, r.fact.inc, c.now, "", SourceOperator)
		return
	}
	claim.Incarnation = max(claim.Incarnation, r.fact.inc)
	outcome := weigh(r.fact.claim(), claim)
	if outcome == keep || outcome == agree || claim.State == Failed && c.cfg.Verdicts != nil && c.holdBack(r, claim.Incarnation) {
		return
	}
	c.gone(r, claim)
}

// ended is the phase of a member that failed or left, and how that is told.
func ended(s State) (phase, EntryKind) {
	if s == Left {
		return phaseLeft, EntryLeft
	}
	return phaseFailed, EntryFailed
}

// gone makes a member failed or left by the engine's word. The evidence against it is the reason.
func (c *Core) gone(r *row, claim Claim) {
	p, kind := ended(claim.State)
	if claim.State == r.fact.state {
		f := *r.fact
		f.inc, f.forcedOut = claim.Incarnation, false
		c.become(r, p, f)
		return
	}
	if claim.State == Left {
		c.turn(r, p, claim.Incarnation, kind, SourceEngine, reason.Left)
		return
	}
	var why reason.GivenUp
	if s := r.suspicion; s != nil {
		why = reason.GivenUp{Accusers: s.accusers, After: c.now - s.since, Stalled: s.accepted.from != "" && !s.refused}
	}
	c.turn(r, p, claim.Incarnation, kind, SourceEngine, why, why.Accusers...)
}

// conflictQuiet is how long a conflict about one name is not reported again: the
// engine reports it for every message of the other node, several times a second.
const conflictQuiet = time.Minute

// conflict reports that two nodes use one name.
func (c *Core) conflict(in Conflict) {
	r := c.table.get(in.Name)
	if r != nil && r.phase == phaseConvicted {
		// A successor of one that crashed. The engine refuses it until its own suspicion is over.
		c.effects = append(c.effects, GiveUp{Subject: r.fact.name, Incarnation: r.fact.inc})
		return
	}
	if r == nil || r.fact.state == 0 || in.Moved || c.now < r.past.conflict {
		return
	}
	if r.fact.state == Suspect { // who has its name may be its successor; if it refutes, the engine goes on to report the conflict
		return
	}
	r.past.conflict = c.now + conflictQuiet
	why := reason.Conflict{Name: in.Name, Kept: in.Ours, Refused: in.Theirs, Own: r.fact.local}
	c.report(r.fact, r.fact.state, EntryConflict, SourceEngine, why)
}
