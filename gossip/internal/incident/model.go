package incident

import (
	"maps"
	"slices"
)

// The model explains each fault by blocks: a group of senders and a group of receivers, between which every link has
// that fault. The groups may overlap, as when some hosts drop UDP from everybody. Each pivot proposes the blocks that
// it is in, and the widest proposals are taken until they cover the others.

// role is an end of a directed link.
type role int

const (
	sender role = iota
	receiver
)

var roles = []role{sender, receiver}

func (r role) other() role { return 1 - r }

// link returns the link in which the member has this role.
func (r role) link(member, peer int) pair {
	if r == sender {
		return pair{member, peer}
	}
	return pair{peer, member}
}

type pair struct{ from, to int }

func (p pair) reversed() pair { return pair{p.to, p.from} }

type block struct {
	groups    [2]set // by role
	undecided [2]set // members without evidence for or against that role
	mutual    bool   // the opposite direction has the fault too
}

func (b block) covers(p pair) bool { return b.leads(p) || b.mutual && b.leads(p.reversed()) }
func (b block) leads(p pair) bool {
	return b.groups[sender].has(p.from) && b.groups[receiver].has(p.to)
}
func (b block) members() set { return b.groups[sender].with(b.groups[receiver]) }

// opposite returns the members whose links show who has a role. Those in both groups may have the fault with everybody.
func opposite(groups [2]set, r role) set {
	if only := groups[r.other()].without(groups[r]); only.len() > 0 {
		return only
	}
	return groups[r.other()]
}

// widened is the block that results if all undecided members turn out to belong to it.
func (b block) widened() block {
	for _, r := range roles {
		b.groups[r] = b.groups[r].with(b.undecided[r])
	}
	return b
}

// model is the explanation of one fault.
type model struct {
	graph  graph
	fault  Fault
	pivots set
	blocks []block // widest first
}

func (m *model) at(p pair) answer { return m.graph.has(m.fault, p.from, p.to) }

// links returns the links with that answer, sorted.
func (m *model) links(a answer) (links []pair) {
	for from, peers := range m.graph {
		for _, to := range slices.Sorted(maps.Keys(peers)) {
			if m.at(pair{from, to}) == a {
				links = append(links, pair{from, to})
			}
		}
	}
	return links
}

// toward sums up a member's links to a group. One link without the fault outweighs any number that have it.
func (m *model) toward(member int, r role, group set) (sum answer) {
	for peer := range m.graph[member] {
		if !group.has(peer) {
			continue
		}
		switch m.at(r.link(member, peer)) {
		case absent:
			return absent
		case present:
			sum = present
		}
	}
	return sum
}

// pivotsToward returns the pivots that have the fault on all their links to a group.
func (m *model) pivotsToward(r role, group set) (pivots set) {
	for pivot := range m.pivots.all() {
		if m.toward(pivot, r, group) == present {
			pivots.add(pivot)
		}
	}
	return pivots
}

// propose returns the block in which a pivot has that role. Links to the pivots place a member, and failing those, its
// links to the members that are placed already.
func (m *model) propose(pivot int, r role) (b block) {
	var anchors [2]set
	anchors[r].add(pivot)
	anchors[r.other()] = m.pivotsToward(r.other(), anchors[r])
	anchors[r] = m.pivotsToward(r, anchors[r.other()])
	place := func(r role, against [2]set) (grown bool) {
		opposite := opposite(against, r)
		var undecided set
		for member := range b.undecided[r].all() {
			evidence := m.toward(member, r, opposite)
			if all := m.toward(member, r, against[r.other()]); all == absent || opposite.has(member) {
				evidence = all
			}
			switch evidence {
			case present:
				b.groups[r].add(member)
				grown = true
			case untested:
				undecided.add(member)
			}
		}
		b.undecided[r] = undecided
		return grown
	}
	for _, r := range roles {
		for member := range m.graph {
			b.undecided[r].add(member)
		}
		place(r, anchors)
	}
	for grown := true; grown; {
		grown = place(sender, b.groups)
		grown = place(receiver, b.groups) || grown
	}
	b.mutual = m.isMutual(b)
	return b
}

func (m *model) isMutual(b block) (mutual bool) {
	for member := range b.groups[receiver].all() {
		switch m.toward(member, sender, b.groups[sender]) {
		case absent:
			return false
		case present:
			mutual = true
		}
	}
	return mutual
}

// coverage has, for each sender, the receivers that the blocks so far account for.
type coverage []set

// remainder returns the block without the members to whose links it adds nothing, and how many links it adds.
func (c coverage) remainder(b block) (rest block, links int) {
	rest = block{undecided: b.undecided, mutual: b.mutual}
	for from := range b.groups[sender].all() {
		if fresh := b.groups[receiver].without(c[from]); fresh.len() > 0 {
			rest.groups[sender].add(from)
			rest.groups[receiver] = rest.groups[receiver].with(fresh)
			links += fresh.len()
		}
	}
	return rest, links
}

func (c coverage) add(b block) {
	for _, r := range roles {
		if r == sender || b.mutual {
			for member := range b.groups[r].all() {
				c[member] = c[member].with(b.groups[r.other()])
			}
		}
	}
}

// fit chooses the blocks for the current evidence.
func (m *model) fit() {
	var proposals []block
	for pivot := range m.pivots.all() {
		proposals = append(proposals, m.propose(pivot, sender), m.propose(pivot, receiver))
	}
	covered := make(coverage, len(m.graph))
	for member := range covered {
		covered[member].add(member)
	}
	m.blocks = nil
	for {
		widest, most := block{}, 0
		for _, b := range proposals {
			rest, links := covered.remainder(b)
			if b.mutual && links > 0 { // first, or the two directions of one cut could end up in different blocks
				links += len(m.graph) * len(m.graph)
			}
			if links > most {
				widest, most = rest, links
			}
		}
		if most == 0 {
			return
		}
		covered.add(widest)
		m.blocks = append(m.blocks, widest)
	}
}

func anyCovers(blocks []block, p pair) bool {
	return slices.ContainsFunc(blocks, func(b block) bool { return b.covers(p) })
}

// mayCover returns the test of whether a link is in some block, or would be with the undecided members.
func mayCover(blocks []block) func(pair) bool {
	var widened []block
	for _, b := range blocks {
		widened = append(widened, b.widened())
	}
	return func(p pair) bool { return anyCovers(widened, p) }
}

// surprises returns the measured links that the blocks get wrong.
func (m *model) surprises() []pair {
	missed := slices.DeleteFunc(m.links(present), mayCover(m.blocks))
	if len(m.blocks) == 0 {
		return missed
	}
	return append(missed, slices.DeleteFunc(m.links(absent), func(p pair) bool { return !anyCovers(m.blocks, p) })...)
}
