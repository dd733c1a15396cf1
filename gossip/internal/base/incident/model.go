package incident

import (
	"slices"

	"heartbeat/gossip/usertext/words"
)

// class holds the members whose links to all pivots are alike.
type class struct {
	members  []string
	toPivots []Reach
	pivot    int // the index of a pivot among its members, or -1
}

func (c *class) reach(to *class) Reach {
	switch {
	case to.pivot >= 0:
		return c.toPivots[to.pivot]
	case c.pivot >= 0:
		return to.toPivots[c.pivot].reversed()
	}
	return Open
}

// model predicts the links between the members that have tested all pivots.
type model struct {
	classes []*class
	classOf map[string]*class
}

func (q *Inquiry) model() model {
	m := model{classOf: make(map[string]*class)}
	for _, member := range q.members {
		toPivots := make([]Reach, len(q.pivots))
		for i, pivot := range q.pivots {
			toPivots[i] = q.reach(member, pivot)
		}
		if slices.Contains(toPivots, 0) {
			continue
		}
		i := slices.IndexFunc(m.classes, func(c *class) bool { return slices.Equal(c.toPivots, toPivots) })
		if i < 0 {
			i, m.classes = len(m.classes), append(m.classes, &class{toPivots: toPivots, pivot: -1})
		}
		c := m.classes[i]
		c.members, c.pivot = append(c.members, member), max(c.pivot, slices.Index(q.pivots, member))
		m.classOf[member] = c
	}
	return m
}

func (m model) predict(p pair) Reach {
	from, to := m.classOf[p.from], m.classOf[p.to]
	if from == nil || to == nil {
		return 0
	}
	return from.reach(to)
}

// sharing returns the classes that have such links to all of the others.
func (m model) sharing(r Reach, others ...*class) []*class {
	return slices.DeleteFunc(slices.Clone(m.classes), func(c *class) bool {
		return slices.ContainsFunc(others, func(other *class) bool { return c.reach(other) != r })
	})
}

// block says that all links between two sets of classes are cut in the same way.
type block struct {
	reach    Reach
	from, to []*class
}

// widestBlock returns the block that explains most links that are not covered yet, and covers them. Of two that explain
// the same, it takes the smaller, which keeps a fault apart from another that shares a member.
func (m model) widestBlock(covered map[[2]*class]bool) (widest block, found bool) {
	most, least := 0, 0
	for _, c := range m.classes {
		for r := CutBoth; r <= CutUDP && c.pivot >= 0; r++ {
			b := block{reach: r, to: m.sharing(r.reversed(), c)}
			b.from = m.sharing(r, b.to...)
			fresh, total := 0, 0
			for _, from := range b.from {
				for _, to := range b.to {
					total += len(from.members) * len(to.members)
					if !covered[[2]*class{from, to}] {
						fresh += len(from.members) * len(to.members)
					}
				}
			}
			if fresh > most || fresh == most && total < least {
				widest, most, least = b, fresh, total
			}
		}
	}
	for _, from := range widest.from {
		for _, to := range widest.to {
			covered[[2]*class{from, to}], covered[[2]*class{to, from}] = true, true
		}
	}
	if widest.reach == CutIn {
		widest = block{CutOut, widest.to, widest.from}
	}
	return widest, most > 0
}

func membersOf(classes []*class) (members []string) {
	for _, c := range classes {
		members = append(members, c.members...)
	}
	slices.SortFunc(members, words.Compare)
	return members
}

// Cuts is the result of an Inquiry.
type Cuts struct {
	Found       []Incident // widest first, and without texts
	Unplaced    []string   // members that may belong to any group, sorted by words.Compare
	Unexplained int        // cut links that are in no incident
}

// maxCuts is the number of incidents above which groups explain nothing, as in a ring.
const maxCuts = 6

var kinds = map[Reach]string{CutBoth: Broken, CutOut: OneWay, CutUDP: UDPBlocked}

// Conclude returns what the tests so far have shown about the live members.
func (q *Inquiry) Conclude(live []string) (cuts Cuts) {
	m, covered := q.model(), make(map[[2]*class]bool)
	for blocks := 0; ; blocks++ {
		b, found := m.widestBlock(covered)
		if !found {
			break
		}
		if blocks == maxCuts {
			cuts.Found = nil
			break
		}
		if cut, confirmed := q.confirm(m, b); confirmed {
			cuts.Found = append(cuts.Found, cut)
		}
	}
	unexplained := make(map[pair]bool)
	note := func(a, b string) {
		if !slices.ContainsFunc(cuts.Found, func(i Incident) bool { return i.Separates(a, b) || i.Separates(b, a) }) {
			unexplained[pair{min(a, b), max(a, b)}] = true
		}
	}
	for p, r := range q.links {
		if r != Open {
			note(p.from, p.to)
		}
	}
	for _, member := range q.members {
		for _, peer := range q.openHints(m, member) {
			note(member, peer)
		}
	}
	cuts.Unexplained = len(unexplained)
	cuts.Unplaced = slices.DeleteFunc(slices.Clone(live), func(name string) bool { return m.classOf[name] != nil })
	slices.SortFunc(cuts.Unplaced, words.Compare)
	return cuts
}

// confirm compares a block with all measurements. Those of its two pivots are not enough, because they defined it.
func (q *Inquiry) confirm(m model, b block) (cut Incident, confirmed bool) {
	cut = Incident{Kind: kinds[b.reach], From: membersOf(b.from), To: membersOf(b.to)}
	cut.Relays = membersOf(m.sharing(Open, slices.Concat(b.from, b.to)...))
	for p, r := range q.links {
		toGroup := has(cut.From, p.to) || has(cut.To, p.to)
		switch separated := cut.Separates(p.from, p.to); {
		case separated && r != b.reach:
			return cut, false
		case separated:
			cut.Measured++
		case r != Open && toGroup:
			cut.Relays = slices.DeleteFunc(cut.Relays, func(name string) bool { return name == p.from })
		}
	}
	return cut, q.sampled(cut.From, b.to) && q.sampled(cut.To, b.from)
}

// sampled reports whether each member has tested some of its sample of each class.
func (q *Inquiry) sampled(members []string, classes []*class) bool {
	for _, member := range members {
		tested := func(peer string) bool { return q.reach(member, peer) != 0 }
		for _, c := range classes {
			if peers := q.sample(member, c); len(peers) > 0 && !slices.ContainsFunc(peers, tested) {
				return false
			}
		}
	}
	return true
}
