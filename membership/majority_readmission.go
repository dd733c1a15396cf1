package membership

import (
	"maps"
	"slices"
)

// A member that leaves stops counting toward the majority, so that a cluster can shrink without an operator. Those that
// stay may therefore be a majority by themselves. If the member returns, it must not count until they have readmitted
// it, or members that restart beyond a partition would form a second majority (rule 10).
//
// The member itself knows best that it has left: a node that was cut off has missed that. So it advertises
// TagReturning, and is in no node's stable view until it removes the tag. [Core.Readmission] tells it when.

// TagReturning is the tag of a member that has returned after a leave and awaits its readmission. Its value is a
// [Readmission]. The core hides it from the member's tags.
const TagReturning = "heartbeat.returning"

// Readmission is how far a member that has returned is from counting again.
type Readmission uint8

// The steps of a readmission.
const (
	Readmitted Readmission = iota // it counts
	// MissesStayers means that members which it cannot reach may have stayed, and may be a majority.
	MissesStayers
	// MissesNobody means that it reaches all who can know of its leave, but that another returning member does not.
	MissesNobody
)

var readmissionNames = []string{"", "waiting", "complete"}

// Tag returns the value of TagReturning, which is empty for Readmitted.
func (r Readmission) Tag() string { return readmissionNames[r] }

// noteReturn takes a member's step from its tags. A member that has just been readmitted counts at once.
func (c *Core) noteReturn(r *row, tags map[string]string) (changed bool) {
	before := r.returning
	r.returning = Readmission(max(0, slices.Index(readmissionNames, tags[TagReturning])))
	if before != Readmitted && r.returning == Readmitted {
		c.setStable(r, true)
	}
	return r.returning != before
}

func withoutReturning(tags map[string]string) map[string]string {
	if _, found := tags[TagReturning]; found {
		tags = maps.Clone(tags)
		delete(tags, TagReturning)
	}
	return tags
}

// advertised returns the fact with the tag of that step, for the digest. Anti-entropy then repairs a lost readmission,
// and releases that do not hide the tag have the same digest.
func (f fact) advertised(step Readmission) *fact {
	if step != Readmitted {
		tags := map[string]string{TagReturning: step.Tag()}
		maps.Copy(tags, f.tags)
		f.tags = tags
	}
	return &f
}

// awaitsReadmission reports whether the member runs, but does not count.
func (r *row) awaitsReadmission() bool { return r.returning != Readmitted && r.fact.state.held() }

// Returning reports whether this node awaits its readmission.
func (c *Core) Returning() bool { return c.self != nil && c.self.returning != Readmitted }

// AwaitsReadmission is [Core.Returning] for any member.
func (c *Core) AwaitsReadmission(name string) bool {
	r := c.table.get(name)
	return r != nil && r.awaitsReadmission()
}

// ReadmissionOf returns the step that a running member advertises, and Readmitted for any other.
func (c *Core) ReadmissionOf(name string) Readmission {
	if !c.AwaitsReadmission(name) {
		return Readmitted
	}
	return c.table.get(name).returning
}

// Readmission returns the step that this node has earned, provided that the members that it lists as alive do answer.
// absent are the members of its last run of which it has no news. unaware are those that had failed when it left.
// It costs O(n).
func (c *Core) Readmission(absent Awaited, unaware []string) Readmission {
	missing := slices.DeleteFunc(c.counting(absent), func(name string) bool {
		r := c.table.get(name) // if it is listed as left, that is an earlier leave which another node has restored
		return r != nil && (r.stable || r.awaitsReadmission())
	})
	var present []string
	others := MissesNobody // the earliest step of another returning member
	for _, r := range c.table.rows {
		switch {
		case r == c.self:
		case r.awaitsReadmission() && r.phase == phaseAlive:
			others = min(others, r.returning)
		case r.awaitsReadmission():
			others = MissesStayers
		case !r.stable, r.removal == RemovalProposed && isAlive(r):
		case r.phase == phaseAlive:
			present = append(present, r.fact.name)
		case !ephemeral(r.fact.tags):
			missing = append(missing, r.fact.name)
		}
	}
	mayKnowOfLeave := func(name string) bool { return !slices.Contains(unaware, name) }
	switch {
	case c.mayReadmit(present, missing):
		return Readmitted
	case slices.ContainsFunc(missing, mayKnowOfLeave):
		return MissesStayers
	case others == MissesStayers:
		return MissesNobody
	}
	return Readmitted // all members that stopped together have returned
}

// mayReadmit reports whether the present members of the stable view take precedence over the missing permanent ones.
func (c *Core) mayReadmit(present, missing []string) bool {
	permanent := slices.DeleteFunc(slices.Clone(present), func(name string) bool {
		return ephemeral(c.table.get(name).fact.tags)
	})
	if len(present) == 0 || len(permanent) != len(missing) {
		return len(permanent) > len(missing)
	}
	// One of three hosts dies while another is stopped. The one that is missing is isolated if it runs, and only a
	// further stopped member could make it a majority.
	if len(missing) == 0 || len(missing) == 1 && !c.anyStopped() {
		return true
	}
	tied := c.sideAmong(isStable, isAlive)
	here, there := tied.half(slices.Min(present)), tied.rest().half(slices.Min(missing))
	here.Permanent, there.Permanent = len(permanent), len(missing) // the table may lack some that are missing
	return here.Beats(there)
}

func (c *Core) anyStopped() bool {
	return slices.ContainsFunc(c.table.rows, func(r *row) bool { return r.fact.state == Left && !r.fact.forcedOut })
}

// readmissionOverdue reports whether this node has waited for so long that it must be on the smaller side.
func (c *Core) readmissionOverdue() bool {
	return c.Returning() && c.now >= c.self.fact.since+c.cfg.StableAfter
}
