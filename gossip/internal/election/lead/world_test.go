//go:build !race

package lead

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// conditions say what a world is like.
type conditions struct {
	voters, others int
	leads          int
	fault          time.Duration            // the mean time between faults
	loss, late     float64                  // shares of letters; late ones take up to 30 s
	delay          time.Duration            // of the others, on average
	drift          float64                  // each machine's clock runs this much faster or slower at most
	clocksStop     bool                     // while a machine is stopped its clock stands still, which package clock does not do
	extended       bool                     // candidates have their own leases and priorities, and leaders write records
	ownLeases      map[string]time.Duration // by node, unless extended
}

// rough is a fault every 12 s, a tenth of the letters lost and a tenth late, and clocks 0.4 % wrong.
func rough(voters int) conditions {
	return conditions{voters: voters, others: 2, leads: 2, fault: 12 * time.Second, loss: 0.1, late: 0.1, delay: 2 * time.Millisecond, drift: 0.004}
}

// world runs machines in virtual time and looks at every moment who believes to hold what.
type world struct {
	conditions
	ledger
	r        *rand.Rand
	now      time.Duration
	queue    queue
	machines []*machine
	cut      [][]bool // from, to
	wish     []string // the voters that the operator wants
	founded  bool

	bootstrapped uint64 // the last group whose bootstrap was reported as successful
	away         bool   // the operator repairs nothing

	highest []uint64        // the highest term of each lead
	known   map[uint64]bool // attempts that have held

	held                         time.Duration // how long somebody held the first lead
	twice                        []string      // moments at which two held a lead
	backward                     []string      // terms that did not grow
	broken                       []string      // voters that had to end
	holders                      int
	splits, changes, reinstalled int // voters
}

type event struct {
	at time.Duration
	f  func()
}

type queue []event

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].at < q[j].at }
func (q queue) Swap(i, j int)      { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(x any)        { *q = append(*q, x.(event)) }
func (q *queue) Pop() any {
	old := *q
	e := old[len(old)-1]
	*q = old[:len(old)-1]
	return e
}

func newWorld(c conditions, seed uint64) *world {
	w := &world{conditions: c, r: rand.New(rand.NewPCG(seed, 3)), highest: make([]uint64, c.leads), known: map[uint64]bool{}}
	w.started, w.inSync, w.working = map[string]uint64{}, map[string]bool{}, map[string]bool{}
	for i := range c.voters + c.others {
		m := &machine{world: w, index: i, name: fmt.Sprint("n", i+1), rate: 1 + c.drift*(2*w.r.Float64()-1), wall: time.Hour + w.upTo(4*time.Second)}
		w.machines = append(w.machines, m)
		w.cut = append(w.cut, make([]bool, c.voters+c.others))
		if i < c.voters {
			w.wish = append(w.wish, m.name)
		}
	}
	for _, m := range w.machines {
		m.boot()
		w.repeat(TickEvery, m.tick)
		w.repeat(time.Second, m.tellVoters)
	}
	w.repeat(5*time.Second, w.operate)
	if c.fault > 0 {
		w.after(30*time.Second, w.chaos)
	}
	return w
}

func (w *world) after(d time.Duration, f func()) { heap.Push(&w.queue, event{w.now + d, f}) }

func (w *world) repeat(every time.Duration, f func()) {
	var again func()
	again = func() {
		w.after(every, again)
		f()
	}
	w.after(w.upTo(every), again)
}

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.r.Float64() * float64(d)) }
func (w *world) about(mean time.Duration) time.Duration {
	return time.Duration(w.r.ExpFloat64() * float64(mean))
}

// run lets the world go on for a while.
func (w *world) run(d time.Duration) {
	end := w.now + d
	for w.queue[0].at < end {
		e := heap.Pop(&w.queue).(event)
		if len(w.holding(0)) > 0 {
			w.held += e.at - w.now
		}
		w.now = e.at
		e.f()
		for lead := range w.leads {
			if names := w.holding(lead); len(names) > 1 {
				w.twice = append(w.twice, fmt.Sprintf("%v: %s hold %s", w.now, names, leadName(lead)))
			}
		}
	}
	w.now = end
}

func leadName(lead int) string { return string(rune('a' + lead)) }

func (w *world) holding(lead int) (names []string) {
	for _, m := range w.machines {
		if m.holds(lead) {
			names = append(names, m.name)
		}
	}
	return names
}

// note checks that terms grow from one holder to the next.
func (w *world) note(node string, lead int, h Held) {
	if h.Number == 0 || w.known[h.Number] {
		return
	}
	w.known[h.Number] = true
	if h.Term <= w.highest[lead] {
		w.backward = append(w.backward, fmt.Sprintf("%v: lead %s went from term %d to %d", w.now, leadName(lead), w.highest[lead], h.Term))
	}
	w.highest[lead] = max(w.highest[lead], h.Term)
	w.holders++
	if lead == 0 && w.sets > 0 && !w.inSync[node] {
		w.breaches = append(w.breaches, fmt.Sprintf("%v: %s leads without all data", w.now, node))
	}
}

// carry brings something from one machine to another, perhaps late, twice or not at all.
func (w *world) carry(from, to *machine, f func()) {
	copies := 1
	if w.r.Float64() < 0.05 {
		copies = 2
	}
	for range copies {
		if from != to && w.r.Float64() < w.loss {
			continue
		}
		d := time.Millisecond/2 + w.about(w.delay)
		if from != to && w.r.Float64() < w.late {
			d = w.upTo(30 * time.Second)
		}
		w.after(d, func() {
			if !w.cut[from.index][to.index] && to.runs() {
				f()
			}
		})
	}
}

// chaos lets one thing go wrong, and then the next.
func (w *world) chaos() {
	w.after(w.about(w.fault), w.chaos)
	m := w.machines[w.r.IntN(len(w.machines))]
	switch w.r.IntN(12) {
	case 0, 1:
		m.crash(w.upTo(3 * time.Second))
	case 2:
		if m.runs() && m.disk != nil && w.whole() {
			m.crash(w.upTo(3 * time.Second))
			m.disk, m.older = nil, nil // it is installed anew
			w.reinstalled++
		}
	case 3, 4, 5, 6, 7:
		m.restart(w.upTo(3 * time.Second))
	case 8, 9:
		w.split()
	case 10:
		m.stop(5*time.Second + w.upTo(30*time.Second))
	case 11:
		if w.r.IntN(4) == 0 { // it is dead for so long that another takes its place
			m.crash(w.upTo(5 * time.Minute))
		}
		w.replace(m.name)
	}
}

// split cuts some machines off from the others for a while, half of the time in one direction alone.
func (w *world) split() {
	side, oneWay := w.r.IntN(1<<len(w.machines)), w.r.IntN(2) == 0
	w.splits++
	split := w.splits
	for i := range w.cut {
		for j := range w.cut {
			w.cut[i][j] = side>>i&1 != side>>j&1 && (!oneWay || side>>i&1 == 1)
		}
	}
	w.after(w.about(20*time.Second), func() {
		if w.splits == split {
			for i := range w.cut {
				clear(w.cut[i])
			}
		}
	})
}

// replace has the operator want another machine as a voter.
func (w *world) replace(old string) {
	i, other := slices.Index(w.wish, old), w.machines[w.r.IntN(len(w.machines))].name
	if i < 0 || !w.founded || slices.Contains(w.wish, other) {
		return
	}
	w.wish = slices.Clone(w.wish)
	w.wish[i] = other
	w.changes++
}

// newest is what the voter that knows most tells of the group.
func (w *world) newest() (s Standing) {
	for _, m := range w.machines {
		if v := m.voter; v != nil {
			if t := v.Standing(); len(t.Members) > 0 && (t.Group > s.Group || t.Group == s.Group && t.Changed > s.Changed) {
				s = t
			}
		}
	}
	return s
}

// whole says whether each voter that counts has what it must remember. One more may lose its disk then.
func (w *world) whole() bool {
	s := w.newest()
	return len(s.Members) > 0 && !s.Joint && !slices.ContainsFunc(s.Members, func(voter Member) bool {
		return !slices.ContainsFunc(w.machines, func(m *machine) bool { return m.voter != nil && m.voter.id == voter.ID && !m.voter.fresh() })
	})
}

// operate does what an operator does who sees that the voters are not those wanted: he runs heartbeat lead voters at some machine.
func (w *world) operate() {
	if w.away || slices.ContainsFunc(w.machines, func(m *machine) bool { return m.arrangement != nil }) {
		return
	}
	s := w.newest()
	w.founded = w.founded || len(s.Members) > 0
	if !s.Joint && len(s.Members) == len(w.wish) && w.whole() && !slices.ContainsFunc(s.Members, func(m Member) bool { return !slices.Contains(w.wish, m.Name) }) {
		return
	}
	at := w.machines[w.r.IntN(len(w.machines))]
	if !at.runs() {
		return
	}
	var up []string
	for _, m := range w.machines {
		if m.runs() {
			up = append(up, m.name)
		}
	}
	wish := Reconfiguration{Names: w.wish}
	if !w.founded {
		wish.New, wish.Lease = true, DefaultLease
	}
	at.arrangement = Arrange(at.clock(), wish, up, nil, w.r.Uint64())
}
