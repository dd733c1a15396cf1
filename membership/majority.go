package membership

// minPermanent is how many permanent members it takes for them alone to decide. With fewer, the loss of one would take
// the majority from any number of ephemeral members.
const minPermanent = 3

// side is a part of the last stable view.
type side struct {
	members, of            int
	permanent, ofPermanent int // the same without ephemeral members
}

// side counts the stable members for which includes is true. It costs O(n).
func (c *Core) side(includes func(*row) bool) (s side) {
	for _, r := range c.table.rows {
		if !r.stable {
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

// mayBeMinority is [View.MayBeMinority]. A member on probation is in doubt because it never becomes suspect, however
// silent it is. It costs O(n) while members are suspect or failed.
func (c *Core) mayBeMinority() bool {
	onProbation := func(r *row) bool { return r.phase == phaseProbation }
	inDoubt := c.table.counts[Suspect] > 0 || c.table.counts[Failed] > 0 && c.side(onProbation).members > 0
	certain := func(r *row) bool { return r == c.self || r.phase == phaseAlive }
	return inDoubt && c.withAwaited(c.side(certain)).minority()
}
