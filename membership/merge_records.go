package membership

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// maxPruned bounds the pruned names that are remembered; the oldest go first. A large table remembers as many as it
// accepts records, so that pruning all of them at once leaves none to be restored.
const maxPruned = 1024

// fresh returns the maximum age at which a record with that retention is sent and accepted.
func fresh(retention time.Duration) time.Duration { return retention - retention/16 }

// RetainedAge is the highest age that is reported for a member that must outlast its retention, because it still
// counts. Every release accepts a record of that age.
func RetainedAge(retention time.Duration) time.Duration { return retention / 16 * 13 }

// Records returns what this node remembers of failed, left and pruned members, newest
// first, for the user state of a push/pull. It costs O(n log n).
func (c *Core) Records(now time.Time) []Record {
	at := max(c.now, now.Sub(c.epoch))
	records := slices.Grow([]Record(nil), len(c.table.rows)-c.table.counts[Alive]-c.table.counts[Suspect])
	for _, r := range c.table.rows {
		f := r.fact
		age := max(0, at-f.since)
		if c.admission.outvoted && f.state == Failed && (r.stable || r.nominee) { // newcomers must learn of it
			age = min(age, RetainedAge(c.retention(Failed, f.tags)))
		}
		if f.state.held() || f.local || age >= fresh(c.retention(f.state, f.tags)) {
			continue
		}
		records = append(records, Record{
			Name:        f.name,
			Addr:        f.addr,
			Tags:        maps.Clone(f.tags),
			Incarnation: f.inc,
			State:       cmp.Or(f.state, Left),
			Age:         age,
			ForcedOut:   f.forcedOut,
			Pruned:      f.state == 0,
		})
	}
	slices.SortStableFunc(records, func(a, b Record) int { return cmp.Compare(a.Age, b.Age) })
	return records
}

// record merges another node's record.
func (c *Core) record(in Record) {
	in.Age = max(0, in.Age)
	state := in.State
	if in.Pruned {
		state = 0
	}
	if !in.Pruned && !state.gone() || !validName(in.Name) || len(in.By) > MaxNameBytes {
		c.totals.ignored++
		return
	}
	if in.Name == c.cfg.Self || in.Age >= fresh(c.retention(state, in.Tags)) {
		return
	}
	since := c.now - in.Age
	if in.Pruned {
		c.prune(in.Name, in.Incarnation, since, in.By, SourceMemory)
		return
	}

	r := c.table.get(in.Name)
	var known Claim
	if r != nil {
		if r.phase.engineHolds() { // memberlist considers it alive, and will report it if that changes
			return
		}
		if r.fact.state == 0 && covers(r.fact.inc, r.fact.since, in.Incarnation, since) {
			return
		}
		switch {
		case r.phase == phaseHeldBack && state == Left && !in.ForcedOut: // memberlist considers it failed
			known = Claim{r.hold.inc, Failed}
		case r.fact.state != 0:
			known = r.fact.claim()
		}
	}
	outcome := weigh(known, Claim{in.Incarnation, state})
	ownOrder := in.ForcedOut && in.By == c.cfg.Self // memberlist has just reported it as an ordinary leave
	if outcome != take && (outcome != agree || !ownOrder) {
		return
	}
	if r = c.admit(in.Name, max(1, c.cfg.MaxMembers/2)); r == nil {
		return
	}
	c.remember(r, in, since)
}

// remember applies a record about a member that is not held.
func (c *Core) remember(r *row, in Record, since time.Duration) {
	before := r.fact.state
	ranSince := r.another(in.Life) || since > r.fact.since+c.cfg.StableAfter // verdicts on one failure are closer
	f := c.newFact(r, in.Addr, in.Tags, in.Incarnation)
	f.since, f.forcedOut = since, in.ForcedOut && in.State == Left
	if !f.addr.IsValid() { // a leave that was only overheard names no address
		f.addr, f.tags = r.fact.addr, r.fact.tags
	}
	r.meet(in.Life)
	p, kind := ended(in.State)
	c.become(r, p, f)
	by, via := c.name(in.By), SourceMemory
	var why reason.Reason = reason.Remembered{State: in.State, For: in.Age}
	if in.By == in.Name {
		via, why = SourceInbound, reason.LeftEarlier
	} else if in.By == c.cfg.Self {
		why = reason.NotReturned
	}
	switch {
	case in.State != before:
		c.report(r.fact, before, kind, via, why, by)
	case in.State == Failed && ranSince: // or the journal would give the new failure the cause of the old one
		c.write(kind, r.fact, f.inc, by, via, why)
	}
}

// forcedOut carries out an operator's order about a member that is gone.
func (c *Core) forcedOut(in ForcedOut) {
	if !validName(in.Subject) || len(in.By) > MaxNameBytes {
		c.totals.ignored++
		return
	}
	if in.Subject == c.cfg.Self {
		return
	}
	r := c.table.get(in.Subject)
	// A member must stay in the table as long as memberlist considers it alive.
	if in.Prune && (r == nil || !r.phase.engineHolds()) {
		c.prune(in.Subject, in.Incarnation, c.now, in.By, SourceOperator)
		return
	}
	if in.Prune && r.fact.state == Left && covers(in.Incarnation, c.now, r.fact.inc, r.fact.since) { // forced out before
		r.pruning = true
		return
	}
	// a member on probation is running, and would not learn of the order
	if r == nil || r.fact.state != Failed || r.phase == phaseProbation {
		return
	}
	claim := Claim{cmp.Or(in.Incarnation, r.fact.inc), Left}
	if weigh(r.fact.claim(), claim) != take {
		return
	}
	r.pruning = in.Prune
	p := phaseLeft
	if r.phase.engineHolds() {
		p = phaseForcedOut
	}
	by := c.name(in.By)
	c.transition(r, p, claim.Incarnation, EntryForcedOut, SourceOperator, reason.ForcedOut{At: by}, by)
}

// covers reports whether an order to prune incarnation prunedInc, given at prunedAt, applies to a member that ended at
// incarnation inc at the time since. Times are compared only if an incarnation is unknown, because nodes notice a
// failure seconds apart, some after the order.
func covers(prunedInc uint32, prunedAt time.Duration, inc uint32, since time.Duration) bool {
	if prunedInc != 0 && inc != 0 {
		return inc <= prunedInc
	}
	return since <= prunedAt
}

// prune removes a member that is gone, and keeps its name as a tombstone so that older records cannot restore it. The
// tombstone outlives any record made before the order.
func (c *Core) prune(name string, inc uint32, at time.Duration, by string, via Source) {
	i, r := c.table.find(name)
	switch {
	case r == nil:
	case r.fact.state.held(), r.phase.engineHolds():
		return
	case r.fact.state == 0 && inc <= r.fact.inc:
		return // remembered already
	case r.fact.state != 0 && !covers(inc, at, r.fact.inc, r.fact.since):
		return
	}
	if (r == nil || r.fact.state != 0) && c.table.counts[0] >= max(maxPruned, c.cfg.MaxMembers/2) {
		c.table.remove(c.table.oldest(func(r *row) bool { return r.fact.state == 0 }))
		i, r = c.table.find(name)
	}
	if r == nil {
		r = c.table.insert(i, name)
	}
	gone := r.fact
	if gone.state != 0 {
		by = c.name(by)
		var why reason.Reason = reason.Pruned{At: by}
		if via == SourceMemory {
			why = reason.PrunedEarlier
		}
		c.report(gone, gone.state, EntryRemoved, via, why, by)
	}
	c.become(r, phaseUnknown, fact{name: gone.name, since: at, inc: max(inc, gone.inc), forcedOut: true})
}

// forget removes a member that is gone.
func (c *Core) forget(r *row, why reason.Reason) {
	f := r.fact
	c.outdateMark(r)
	c.table.remove(r)
	c.version++
	c.report(f, f.state, EntryRemoved, SourceRule, why)
	if ephemeral(f.tags) { // or their entries would evict those about the members that stay
		c.journal.drop(f.name)
	}
}
