package membership

import "slices"

// This file counts testimonies (rules 4 and 7). Eight witnesses and a quorum of five keep a lost testimony from leaving
// the verdict to memberlist (the trials "host" and "loss").
//
//   - In a small cluster, the quorum is a majority of the unsuspected members. In a cluster of two, the survivor's
//     probe is enough.
//   - Failed members count toward the total for the majority, and those that have left do not.
//   - Testimonies of a refusal need no controls and no majority. Refusals do not shorten the timeout if some member
//     gets none and can connect. A connection that is accepted and then closed is no evidence.

// standing says how much this node may conclude about a suspect from the members that it has left.
type standing uint8

const (
	alone    standing = iota // every other member is accused or gone, so there can be no quorum
	pair                     // the suspect is the only other member
	minority                 // it may be this node's side that is cut off
	majority                 // most stable members and most held members are unaccused
)

// quorumCheck is a panel with its result. A review computes it once for all rules.
type quorumCheck struct {
	panel
	quorum []testimony // the testimonies that count; nil unless they are enough and this node may judge
}

func (q quorumCheck) reached() bool { return q.quorum != nil }

func (c *Core) heldCount() int { return c.table.counts[Alive] + c.table.counts[Suspect] }

// quorumOf returns the testimonies needed with that many possible witnesses, or 0 if they are too few.
func (v *Verdicts) quorumOf(available int) int {
	if available < 2 {
		return 0
	}
	return min(v.Quorum, min(v.Witnesses, available)/2+1)
}

// available counts the unaccused members other than the subject, which may be nil.
func (c *Core) available(subject *row) int {
	if subject != nil && subject.phase == phaseAlive {
		return c.table.counts[Alive] - 1
	}
	return c.table.counts[Alive]
}

// standing says what this node may conclude about the subject, or with nil about any suspect. It costs O(n).
func (c *Core) standing(subject *row) standing {
	unaccused := c.side(func(m *row) bool { return m.phase == phaseAlive && m != subject })
	available := c.available(subject)
	needs := c.cfg.Verdicts.quorumOf(available)
	switch { // the subject counts toward the totals, whether or not it is alive
	case needs == 0 && c.heldCount() == 2:
		return pair
	case needs == 0:
		return alone
	case unaccused.majority() && 2*available > c.heldCount():
		return majority
	}
	return minority
}

// checkQuorum counts the testimonies against a suspect (rule 4).
//
// Silence needs a majority, because it may be this node's side that is cut off. A refusal shows that the network works,
// so it needs none, and without other witnesses this node's own is enough.
func (c *Core) checkQuorum(r *row) quorumCheck {
	s := r.suspicion
	q := quorumCheck{panel: c.panel(r, s.inc)}
	counting := slices.DeleteFunc(slices.Clone(s.testimonies), func(t testimony) bool {
		w := c.unaccused(t.witness)
		return w == nil || !q.admits(w)
	})
	switch {
	case q.standing != majority && !s.refused:
	case q.needs == 0:
		q.quorum = []testimony{} // not nil: it may judge, although nobody confirms that
	case len(counting) >= q.needs:
		q.quorum = counting
	}
	return q
}

// unaccused returns the named member if it is alive, and otherwise nil.
func (c *Core) unaccused(name string) *row {
	if m := c.table.get(name); m != nil && m.fact.state == Alive {
		return m
	}
	return nil
}

// refusedQuorum reports whether the suspect's host refused packets from a quorum of unaccused witnesses.
func (c *Core) refusedQuorum(s *suspicion) bool {
	refused, needs := 0, c.cfg.Verdicts.quorumOf(c.table.counts[Alive])
	for _, t := range s.testimonies {
		if t.refused && c.unaccused(t.witness) != nil {
			refused++
		}
	}
	return needs > 0 && refused >= needs
}

// fullQuorum reports whether as many witnesses have testified as a large cluster needs, whether or not this node may
// judge.
func (c *Core) fullQuorum(s *suspicion) bool {
	return len(s.testimonies) >= max(c.cfg.Verdicts.Quorum, 3)
}
