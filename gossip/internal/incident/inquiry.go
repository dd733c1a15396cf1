package incident

import (
	"math/rand/v2"
	"slices"

	"heartbeat/gossip/usertext/words"
)

// Testing all links would take N² tests. Instead, the members test their links to a few pivots: the ends of a faulty
// link. That places them in groups, and the groups predict all other links. Samples and the members' own hints check
// the prediction, and the ends of a link that contradicts it become pivots too.

const (
	// MaxTests is how many links one member tests in a round.
	MaxTests = 6

	maxPivots   = 14 // for each fault
	samples     = 2  // links of each member into the other group, besides those to the pivots
	maxAttempts = 3
)

// limits returns how many tests for these faults one member runs in a round, and how many it answers.
func limits(f Fault) (runs, answers int) {
	if f&(NoUDP|Loss|NoTCP) != 0 { // dozens of packets, or connections
		return MaxTests / 2, 32
	}
	return MaxTests, 320
}

// question is whether a link has some faults.
type question struct {
	pair
	about Fault
}

// hint is a link that seems faulty to a member.
type hint struct {
	peer   int
	silent bool // it has no answer at all
}

// Inquiry decides which links to test, and infers the incidents from the results.
type Inquiry struct {
	members  []string
	index    map[string]int
	shuffled []int    // neighbors by name often share a rack
	hints    [][]hint // by member
	graph    graph
	models   []*model // by fault, worst first
	found    Fault
	owed     []int // by member, the tests of earlier rounds that had no result
	attempts map[question]int
	retested map[question]bool
}

// NewInquiry begins an inquiry among members that can test their links.
func NewInquiry(members []string) *Inquiry {
	q := &Inquiry{
		members: slices.SortedFunc(slices.Values(members), words.Compare), index: make(map[string]int),
		shuffled: rand.New(rand.NewPCG(1, 1)).Perm(len(members)), hints: make([][]hint, len(members)),
		owed: make([]int, len(members)), attempts: make(map[question]int), retested: make(map[question]bool),
	}
	for i, name := range q.members {
		q.index[name], q.graph = i, append(q.graph, make(map[int]evidence))
	}
	for _, f := range faults {
		q.models = append(q.models, &model{graph: q.graph, fault: f})
	}
	return q
}

func (q *Inquiry) pair(from, to string) (p pair, valid bool) {
	a, knowsFrom := q.index[from]
	b, knowsTo := q.index[to]
	known := knowsFrom && knowsTo
	return pair{a, b}, known && a != b
}

// Hint replaces the peers to which a member believes its link faulty. They may be outdated, so they only select tests.
// silent are those of them that do not answer at all.
func (q *Inquiry) Hint(member string, peers []string, silent ...string) {
	if i, known := q.index[member]; known {
		q.hints[i] = nil
	}
	for _, peer := range peers {
		if p, valid := q.pair(member, peer); valid {
			q.hints[p.from] = append(q.hints[p.from], hint{peer: p.to, silent: slices.Contains(silent, peer)})
		}
	}
}

// Record takes the result of a test.
func (q *Inquiry) Record(r Result) {
	if p, valid := q.pair(r.From, r.To); valid {
		q.graph.record(p.from, p.to, r)
		q.found |= r.Found
		q.owed[p.from]--
	}
}

// Adopt takes the result of a test that has just run, as if Next had returned it.
func (q *Inquiry) Adopt(r Result) {
	if p, valid := q.pair(r.From, r.To); valid {
		q.owed[p.from]++
		q.attempts[question{p, r.For}]++
		q.Record(r)
	}
}

// Next returns the tests to run now. The inquiry is complete when there are none.
func (q *Inquiry) Next() []Test {
	r := round{Inquiry: q, planned: make(map[pair]int), runs: make(map[int]int), answers: make(map[int]int)}
	refining := false
	for _, m := range q.models {
		m.fit()
		surprises := m.surprises()
		if len(m.blocks) > 0 || q.found != m.fault {
			r.retest(m, surprises)
		}
		refined := m.addPivots(surprises)
		r.testPivots(m, surprises)
		if !refined {
			r.testSamples(m)
		}
		refining = refining || refined
	}
	if !refining {
		r.testHints()
	}
	if refining && len(r.tests) == 0 { // the links of the new pivots are known already
		return q.Next()
	}
	for member, runs := range r.runs {
		q.owed[member] += runs
	}
	return r.tests
}

// addPivots takes the ends of the surprise that has most in common with the others, and reports whether there was one.
func (m *model) addPivots(surprises []pair) bool {
	surprises = slices.DeleteFunc(slices.Clone(surprises), func(p pair) bool { return m.pivots.has(p.from) && m.pivots.has(p.to) })
	if len(surprises) == 0 || m.pivots.len() >= maxPivots {
		return false
	}
	degree := make(map[int]int)
	for _, p := range surprises {
		degree[p.from]++
		degree[p.to]++
	}
	widest := slices.MaxFunc(surprises, func(a, b pair) int {
		return degree[a.from] + degree[a.to] - degree[b.from] - degree[b.to]
	})
	m.pivots.add(widest.from)
	m.pivots.add(widest.to)
	return true
}

// round collects the tests that run at the same time.
type round struct {
	*Inquiry
	tests         []Test
	planned       map[pair]int // the index in tests
	runs, answers map[int]int  // by member
}

// add reports whether there is room for the test.
func (r *round) add(p pair, f Fault) bool {
	runs, answers := limits(f)
	i, planned := r.planned[p]
	if !planned {
		if r.runs[p.from] >= runs || r.answers[p.to] >= answers {
			return false
		}
		r.runs[p.from]++
		r.answers[p.to]++
		i = len(r.tests)
		r.planned[p], r.tests = i, append(r.tests, Test{From: r.members[p.from], To: r.members[p.to]})
	}
	r.tests[i].For |= f
	if r.found&(NoUDP|Loss|Delay) != 0 { // a hasty test could take these for a cut
		r.tests[i].For |= Delay
	}
	return true
}

// ask reports whether this round tests the link. It spares an end that is short of budget.
func (r *round) ask(p pair, f Fault) bool {
	ways := []pair{p}
	if f&outbound != f {
		ways = append(ways, p.reversed())
	}
	attempts := 0
	for _, way := range ways {
		if i, planned := r.planned[way]; planned && r.tests[i].For&f == f {
			return true
		}
		attempts += r.attempts[question{way, f}]
	}
	failures := func(way pair) int { return min(r.owed[way.from], 1) + r.attempts[question{way, f}] }
	if f != AnyFault || attempts > 0 { // only its own test clears a member's hint
		p = slices.MinFunc(ways, func(a, b pair) int { return failures(a) - failures(b) })
	}
	if attempts >= maxAttempts || !r.add(p, f) {
		return false
	}
	r.attempts[question{p, f}]++
	return true
}

// retest repeats a few surprising tests once, because a chance result would become an incident of its own.
func (r *round) retest(m *model, surprises []pair) {
	for _, p := range surprises[:min(len(surprises), maxPivots)] {
		if again := (question{p, m.fault}); !r.retested[again] {
			r.retested[again] = r.add(p, m.fault)
		}
	}
}

// testPivots asks only as many members as a pivot can answer in a round, and those that surprise. Samples place the
// rest.
func (r *round) testPivots(m *model, surprises []pair) {
	_, answers := limits(m.fault)
	members := slices.Concat(slices.Collect(m.pivots.all()), r.shuffled[:min(len(r.shuffled), answers)])
	for _, p := range surprises {
		members = append(members, p.from, p.to)
	}
	for _, member := range members {
		for pivot := range m.pivots.all() {
			if p := (pair{member, pivot}); m.at(p) == untested {
				r.ask(p, m.fault)
			}
		}
	}
}

func (r *round) testSamples(m *model) {
	for _, b := range m.blocks {
		r.sample(m, b, sender)
		r.sample(m, b, receiver)
		if b.mutual && m.fault&outbound != 0 {
			r.sample(m, block{groups: [2]set{b.groups[receiver], b.groups[sender]}}, sender)
		}
	}
}

func (r *round) sample(m *model, b block, role role) {
	r.eachUnsampled(m, b, role, func(member, missing int, peers []int) {
		for _, peer := range peers {
			p := pair{member, peer}
			if m.fault&outbound != 0 {
				p = role.link(member, peer)
			}
			if missing > 0 && r.ask(p, m.fault) {
				missing--
			}
		}
	})
}

// eachUnsampled visits the members that have or may have a role in a block, and lack samples of the other group. peers
// are some untested members of it. Links to pivots are no samples, because they defined the block. Nor are hints.
func (q *Inquiry) eachUnsampled(m *model, b block, r role, visit func(member, missing int, peers []int)) {
	other := opposite(b.groups, r)
	candidates := slices.DeleteFunc(slices.Clone(q.shuffled), func(peer int) bool { return !other.has(peer) })
	for turn, member := range slices.Collect(b.widened().groups[r].all()) {
		missing := samples
		for peer := range q.graph[member] {
			biased := m.pivots.has(peer) || q.hinted(pair{member, peer})
			measured := other.has(peer) && m.at(r.link(member, peer)) > hidden
			if measured && !biased {
				missing--
			}
		}
		var peers []int
		for i := range min(len(candidates), 4*samples) {
			if peer := candidates[(turn*samples+i)%len(candidates)]; m.at(r.link(member, peer)) == untested {
				peers = append(peers, peer)
			}
		}
		if missing > 0 && len(peers) > 0 {
			visit(member, missing, peers)
		}
	}
}

func (q *Inquiry) hinted(p pair) bool {
	return q.attempts[question{p, AnyFault}]+q.attempts[question{p.reversed(), AnyFault}] > 0
}

// testHints has each member test one of its hints. A hint does not say what is wrong, so the test looks for everything.
func (r *round) testHints() {
	asked := make(map[int]bool)
	for _, p := range r.openHints() {
		asked[p.from] = asked[p.from] || r.ask(p, AnyFault)
	}
}

// openHints returns the hints that are neither tested nor predicted.
func (q *Inquiry) openHints() (open []pair) {
	var blocks, silencing []block
	for _, m := range q.models {
		blocks = append(blocks, m.blocks...)
		if m.fault&passable == 0 {
			silencing = append(silencing, m.blocks...)
		}
	}
	predictsFault, predictsSilence := mayCover(blocks), mayCover(silencing)
	for member, hints := range q.hints {
		for _, h := range hints {
			peer, predicts := h.peer, predictsFault
			if h.silent {
				predicts = predictsSilence
			}
			p, e := pair{member, peer}, q.graph[member][peer]
			faulty := e.found|q.graph[peer][member].found != 0
			cleared := e.tested != 0 && q.attempts[question{p, AnyFault}] > 0
			known, predicted := faulty || cleared, predicts(p) || predicts(p.reversed())
			if !known && !predicted {
				open = append(open, p)
			}
		}
	}
	return open
}
