package membership

import (
	"cmp"
	"slices"
)

// minPermanent is how many permanent members it takes for them alone to decide. With fewer, the loss of one would take
// the majority from any number of ephemeral members.
const minPermanent = 3

// side is a part of the last stable view.
type side struct {
	members, of            int
	permanent, ofPermanent int // the same without ephemeral members
}

// side counts the stable members for which includes is true. It costs O(n).
func (c *Core) side(includes func(*row) bool) side { return c.sideAmong(isStable, includes) }

func isStable(r *row) bool { return r.stable }

// sideAmong is side for another set than the stable members. A member whose removal is proposed counts only against a
// side.
func (c *Core) sideAmong(counts, includes func(*row) bool) (s side) {
	for _, r := range c.table.rows {
		if !counts(r) || (r.removal == RemovalProposed && includes(r)) {
			continue
		}
		in := 0
		if includes(r) {
			in = 1
		}
		s.members, s.of = s.members+in, s.of+1
		if !ephemeral(r.fact.tags) {
			s.permanent, s.ofPermanent = s.permanent+in, s.ofPermanent+1
		}
	}
	return s
}

func (s side) rest() side {
	return side{s.of - s.members, s.of, s.ofPermanent - s.permanent, s.ofPermanent}
}

// majority is never true for both a side and the rest. Ephemeral members only break a tie of the permanent ones.
func (s side) majority() bool {
	if s.ofPermanent >= minPermanent && 2*s.permanent != s.ofPermanent {
		return 2*s.permanent > s.ofPermanent
	}
	return 2*s.members > s.of
}

// minority reports whether the rest is the majority, other than by its ephemeral members, which may just have vanished.
func (s side) minority() bool {
	return s.rest().majority() && (s.ofPermanent == 0 || 2*s.permanent < s.ofPermanent)
}

// Half is one of two sides of a partition, which need not be equal.
type Half struct {
	Permanent, Ephemeral int
	First                string // the name that sorts first; empty if a name is unknown, which may then be the first
}

// Beats is the tie-break. It is true for exactly one of two halves: the one with more permanent members, then the one
// with more ephemeral members, and then the one with the first name in byte order.
func (h Half) Beats(other Half) bool {
	return cmp.Or(h.Permanent-other.Permanent, h.Ephemeral-other.Ephemeral, cmp.Compare(other.First, h.First)) > 0
}

func (s side) half(first string) Half { return Half{s.permanent, s.members - s.permanent, first} }

// wins is true for exactly one of a side and the rest, given their first names.
func (s side) wins(first, firstOfRest string) bool {
	return s.half(first).Beats(s.rest().half(firstOfRest))
}

// isAlive also selects this node, which is never suspect.
func isAlive(r *row) bool { return r.phase == phaseAlive }

// winsAmong is true on exactly one side of a partition among the members that count. Members that are suspect or on
// probation count for the other side.
func (c *Core) winsAmong(counts func(*row) bool) bool {
	s := c.sideAmong(counts, isAlive)
	if c.withAwaited(s).minority() {
		return false
	}
	if s.of == 0 {
		return true
	}
	var present, absent []string
	for _, r := range c.table.rows {
		switch {
		case !counts(r), r.removal == RemovalProposed && isAlive(r):
		case isAlive(r):
			present = append(present, r.fact.name)
		default:
			absent = append(absent, r.fact.name)
		}
	}
	unlisted := append(c.stillAwaited(counts), make([]string, c.unlistedMissing())...) // the latter have no names
	s.of += len(unlisted)
	s.ofPermanent += len(unlisted)
	// The other one of two members can readmit a third that has stopped: see mayReadmit.
	if s.of == 2 && s.members == 1 && c.anyStopped() {
		return false
	}
	return s.wins(firstName(present), firstName(append(absent, unlisted...)))
}

func firstName(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return slices.Min(names)
}
