package incident

import (
	"cmp"
	"hash/crc32"
	"slices"

	"heartbeat/gossip/usertext/words"
)

// Testing all links would take N² tests. Instead, every member tests its links to a few pivots: the ends of a link that
// is cut. Members with the same results form a class, and the classes predict all other links. Samples and the members'
// own hints check the prediction, and the ends of a link that contradicts it become pivots too.

const (
	// MaxTests is how many links one member tests in a round.
	MaxTests = 6

	maxPivots     = 14
	samples       = 2 // links of each member into each class that it is cut off from, besides the one to the pivot
	hintsPerRound = 2
	maxAttempts   = 2
)

// Reach is the outcome of testing the link from one member to another. The zero value means that there is none.
type Reach uint8

// The outcomes.
const (
	Open Reach = iota + 1
	CutBoth
	CutOut // only packets to the other member are lost
	CutIn
	CutUDP
)

func (r Reach) reversed() Reach {
	switch r {
	case CutOut:
		return CutIn
	case CutIn:
		return CutOut
	}
	return r
}

type pair struct{ from, to string }

// Inquiry decides which links to test, and infers the cuts from the outcomes.
type Inquiry struct {
	members  []string
	pivots   []string
	hints    map[string][]string
	links    map[pair]Reach // in both orientations
	attempts map[pair]int   // likewise
}

// NewInquiry begins an inquiry among members that can test their links.
func NewInquiry(members []string) *Inquiry {
	return &Inquiry{
		members: slices.SortedFunc(slices.Values(members), words.Compare),
		hints:   make(map[string][]string), links: make(map[pair]Reach), attempts: make(map[pair]int),
	}
}

// Hint replaces the peers that a member believes itself cut off from. They may be outdated, so they only select tests.
func (q *Inquiry) Hint(member string, peers []string) {
	q.hints[member] = slices.DeleteFunc(slices.Clone(peers), func(peer string) bool { return !has(q.members, peer) })
}

// Record takes the outcome of a test that Next has asked for.
func (q *Inquiry) Record(from, to string, r Reach) {
	if r != 0 && q.attempts[pair{from, to}] > 0 {
		q.links[pair{from, to}], q.links[pair{to, from}] = r, r.reversed()
	}
}

func (q *Inquiry) reach(from, to string) Reach {
	if from == to {
		return Open
	}
	return q.links[pair{from, to}]
}

// Next returns the peers that each member should test now. The inquiry is complete when there are none.
func (q *Inquiry) Next() map[string][]string {
	tests := make(map[string][]string)
	// plan reports whether the link will be tested in this round.
	plan := func(from, to string) bool {
		if slices.Contains(tests[to], from) || slices.Contains(tests[from], to) {
			return true
		}
		needed := q.reach(from, to) == 0 && q.attempts[pair{from, to}] < maxAttempts
		if !needed || len(tests[from]) == MaxTests {
			return false
		}
		q.attempts[pair{from, to}]++
		q.attempts[pair{to, from}]++
		tests[from] = append(tests[from], to)
		return true
	}
	m := q.model()
	refining := q.addPivots(m)
	for _, member := range q.members {
		for _, pivot := range q.pivots {
			plan(member, pivot)
		}
		if refining || m.classOf[member] == nil {
			continue
		}
		planned := 0
		for _, peer := range q.openHints(m, member) {
			if planned < hintsPerRound && plan(member, peer) {
				planned++
			}
		}
		for _, c := range m.classes {
			if m.classOf[member].reach(c) == Open {
				continue
			}
			for _, peer := range q.sample(member, c) {
				plan(member, peer)
			}
		}
	}
	if refining && len(tests) == 0 { // the links of the new pivots are known already
		return q.Next()
	}
	return tests
}

// sample returns the members of a class whose links check the prediction for a member. Its hints would not do, because
// they are cut by definition.
func (q *Inquiry) sample(member string, c *class) (peers []string) {
	first := int(crc32.ChecksumIEEE([]byte(member)) >> 8)
	for i := 0; i < len(c.members) && len(peers) < samples; i++ {
		if peer := c.members[(first+i)%len(c.members)]; !slices.Contains(q.pivots, peer) {
			peers = append(peers, peer)
		}
	}
	return peers
}

// openHints returns the member's hints that are neither tested nor predicted.
func (q *Inquiry) openHints(m model, member string) []string {
	return slices.DeleteFunc(slices.Clone(q.hints[member]), func(peer string) bool {
		return q.reach(member, peer) != 0 || m.predict(pair{member, peer}) != Open
	})
}

// addPivots refines the model, and reports whether that was necessary and possible.
func (q *Inquiry) addPivots(m model) bool {
	before := len(q.pivots)
	add := func(member string) {
		if len(q.pivots) < maxPivots && !slices.Contains(q.pivots, member) {
			q.pivots = append(q.pivots, member)
		}
	}
	if wrong := q.contradictions(m); len(wrong) > 0 {
		degree := make(map[string]int)
		for _, p := range wrong {
			degree[p.from]++
		}
		widest := slices.MaxFunc(wrong, func(a, b pair) int {
			return degree[a.from] + degree[a.to] - degree[b.from] - degree[b.to]
		})
		add(widest.from)
		add(widest.to)
	}
	for _, c := range m.classes {
		hasPivot := slices.ContainsFunc(q.pivots, func(pivot string) bool { return m.classOf[pivot] == c })
		if !hasPivot && slices.ContainsFunc(c.toPivots, func(r Reach) bool { return r != Open }) {
			add(c.members[0])
		}
	}
	return len(q.pivots) > before
}

// contradictions returns the measured links that the model gets wrong, sorted.
func (q *Inquiry) contradictions(m model) (wrong []pair) {
	for p := range q.links {
		if predicted := m.predict(p); predicted != 0 && predicted != q.links[p] {
			wrong = append(wrong, p)
		}
	}
	slices.SortFunc(wrong, func(a, b pair) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })
	return wrong
}
