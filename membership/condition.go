package membership

import "heartbeat/membership/internal/reason"

// The last stable view is the yardstick for minority and isolated. A member enters it
// when it has been held alive for Config.StableAfter without a break. It leaves it only by leaving,
// by being forced out or pruned, when its retention ends, or when a newcomer takes its place; never merely because time has
// passed since it failed. So the smaller side of a split says minority for as long as
// the split lasts, and so does a cluster that has lost most of its machines for good, until an
// operator says (force out, prune) that they will not come back. But where machines are replaced under new names, each newcomer
// that enters the view takes the place of the member that has been failed for longest, if that is 20 times StableAfter: at a node that
// is in the majority, with those still counted.
//
// Suspects count as reachable. A suspicion is one node's word, and one slow accuser may
// accuse everybody: if it counted, that node would make all others believe that they
// were cut off. A suspect that is silent to this node itself counts as lost, though: after a [RollCall], and while a failure that
// the engine reports is held back. So who is cut off says that within seconds, and not that everybody has failed.
//
// A node that has seen nobody for long enough is connected: a cluster of one is a cluster.

// census counts the members by which this node's condition is judged.
type census struct {
	others       int // other members that are held here and not lost
	stable       int // members of the last stable view
	stableOthers int
	reachable    int // of the last stable view: alive, suspect or on probation, and not lost
}

func (c *Core) census() (n census) {
	for _, r := range c.table.rows {
		if r != c.self && r.phase.state().held() && !r.lost {
			n.others++
		}
		if !r.stable {
			continue
		}
		n.stable++
		if r != c.self {
			n.stableOthers++
		}
		if r.phase.counts() && !r.lost {
			n.reachable++
		}
	}
	return n
}

// judgeCondition reports a change of this node's own condition. It costs O(n) while somebody is suspect or failed.
func (c *Core) judgeCondition() {
	if c.condition == Connected && c.health < c.cfg.DegradedScore && !c.slow &&
		c.table.counts[Suspect]+c.table.counts[Failed] == 0 {
		return // nobody is missing
	}
	now, why := c.conditionNow()
	before, self := c.condition, c.selfFact()
	if now == before {
		return
	}
	c.condition = now
	c.version++
	c.effects = append(c.effects, Changed{Change{
		Kind:            ChangeCondition,
		At:              c.epoch.Add(c.now),
		Member:          self.member(c.epoch),
		Before:          self.state,
		Reason:          why.String(),
		Condition:       now,
		ConditionBefore: before,
	}})
	c.write(EntryCondition, self, self.inc, "", SourceRule, reason.Condition{Now: now, Why: why})
}

// conditionNow is the worst condition that holds.
func (c *Core) conditionNow() (Condition, reason.Reason) {
	switch n := c.census(); {
	case n.others == 0 && n.stableOthers > 0:
		return Isolated, reason.Isolated{Others: n.stableOthers}
	case 2*n.reachable < n.stable:
		return Minority, reason.Minority{Reachable: n.reachable, Stable: n.stable}
	case c.health >= c.cfg.DegradedScore:
		return Degraded, reason.Degraded{Score: c.health}
	case c.slow:
		return Degraded, reason.ReadsLate
	default:
		return Connected, reason.Connected{Reachable: n.reachable, Stable: n.stable}
	}
}

// supersededAfter is how many times StableAfter a member must have been failed for a newcomer to take its place.
const supersededAfter = 20

// supersede lets the member that has been failed for longest leave the last stable view, because another has entered it.
func (c *Core) supersede() {
	if c.condition == Minority || c.condition == Isolated || c.table.counts[Failed] == 0 {
		return
	}
	oldest := c.table.oldest(func(r *row) bool {
		age := c.now - r.fact.since
		return r.phase == phaseFailed && r.stable && !r.fact.local && age >= supersededAfter*c.cfg.StableAfter && age < c.retention(Failed)
	})
	if oldest != nil {
		oldest.stable = false
	}
}
