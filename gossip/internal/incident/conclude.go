package incident

import (
	"cmp"
	"slices"

	"heartbeat/gossip/usertext/words"
)

// Conclusion is the result of an Inquiry.
type Conclusion struct {
	Found       []Incident // the worst fault first, then the widest; without texts
	Unplaced    []string   // members that may belong to any group, sorted by words.Compare
	Unexplained []Test     // those that found a fault that is in no incident
	Untested    int        // hints that are in no incident
}

// maxBlocks is the number of blocks for one fault above which groups explain nothing, as in a ring.
const maxBlocks = 6

// Conclude returns what the tests so far have shown about the live members.
func (q *Inquiry) Conclude(live []string) (c Conclusion) {
	var unplaced set
	for _, m := range q.models {
		m.fit()
		var proven []block
		surprises := m.surprises()
		for _, b := range m.blocks {
			open, sampled := q.gaps(m, b)
			members := b.members()
			disputed := slices.ContainsFunc(surprises, func(p pair) bool { return members.has(p.from) || members.has(p.to) })
			sound := sampled && !disputed
			if sound && len(m.blocks) <= maxBlocks {
				proven, unplaced = append(proven, b), unplaced.with(open)
				c.Found = append(c.Found, q.incident(m, b))
			}
		}
		for _, p := range slices.DeleteFunc(m.links(present), mayCover(proven)) {
			if p.from < p.to || m.at(p.reversed()) != present {
				c.Unexplained = append(c.Unexplained, Test{q.members[p.from], q.members[p.to], m.fault})
			}
		}
	}
	c.Untested = len(q.openHints())
	if len(c.Found) > 0 {
		c.Unplaced = slices.DeleteFunc(slices.Clone(live), func(name string) bool {
			i, tookPart := q.index[name]
			return tookPart && !unplaced.has(i)
		})
		slices.SortFunc(c.Unplaced, words.Compare)
	}
	return c
}

// gaps returns the members that more tests could add to a block, and whether samples have checked the others. A few
// busy members, whose links to the pivots are known, do not hold back a large block.
func (q *Inquiry) gaps(m *model, b block) (open set, sampled bool) {
	unchecked := 0
	for _, r := range roles {
		q.eachUnsampled(m, b, r, func(member, missing int, _ []int) {
			if b.undecided[r].has(member) {
				open.add(member)
			} else if missing == samples {
				unchecked++
			}
		})
	}
	return open, unchecked <= b.members().len()/10
}

var kinds = map[Fault]string{Cut: Broken, NoUDP: UDPBlocked, Loss: Lossy, Delay: Slow, NoLarge: LargeLost, NoTCP: TCPBlocked}

func (q *Inquiry) incident(m *model, b block) Incident {
	i := Incident{
		Kind: kinds[m.fault], Fault: m.fault, Directed: !b.mutual,
		From: q.names(b.groups[sender]), To: q.names(b.groups[receiver]),
	}
	if m.fault == Cut {
		i.Relays = q.names(q.relays(b))
		if i.Directed {
			i.Kind = OneWay
		}
	}
	var results []Result
	for _, p := range m.links(present) {
		if e := q.graph[p.from][p.to]; b.leads(p) {
			results = append(results, Result{Loss: e.loss, RTT: e.rtt})
		}
	}
	return i.MeasuredBy(results)
}

// MeasuredBy returns the incident with the figures from these tests of its links.
func (i Incident) MeasuredBy(results []Result) Incident {
	i.Measured, i.Loss = max(i.Measured, len(results)), 0
	slices.SortFunc(results, func(a, b Result) int { return cmp.Compare(a.RTT, b.RTT) })
	for _, r := range results {
		i.Loss += r.Loss / float64(len(results))
	}
	if len(results) > 0 {
		i.RTT = results[len(results)/2].RTT
	}
	return i
}

// relays returns the members outside a block whose packets pass to and from both of its groups.
func (q *Inquiry) relays(b block) (relays set) {
	inside := b.members()
	excluded := b.widened().members()
	for _, m := range q.models {
		if m.fault&evident == 0 {
			continue
		}
		for _, other := range m.blocks {
			for _, r := range roles {
				if inside.without(other.groups[r]).len() < inside.len() {
					excluded = excluded.with(other.groups[r.other()])
				}
			}
		}
	}
	for member := range q.members {
		relays.add(member)
	}
	return relays.without(excluded)
}

func (q *Inquiry) names(s set) (names []string) {
	for i := range s.all() {
		names = append(names, q.members[i])
	}
	return names
}
