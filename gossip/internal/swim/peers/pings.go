package peers

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/wire"
)

// Pings is the table of the pings that wait for an answer. Those below wire.OwnPings are the engine's: its own probes, and what this node has it send. It
// says neither which was answered nor that an answer came after it had given up, so the tap notes what passes. The others are questions that the node
// sends itself (questions.go). The zero value is ready, and safe for concurrent use.
type Pings struct {
	active atomic.Int32 // watches that are not forgotten; while 0 nobody has to know whom a ping is for

	mu      sync.Mutex
	open    map[uint32]ping     // guarded by mu; by number; of the engine's at most MaxPings
	asking  int                 // guarded by mu; how many of them are questions
	asked   uint32              // guarded by mu; questions so far
	swept   uint32              // guarded by mu; the ping at which old ones were forgotten last
	watches map[string][]*Watch // guarded by mu; by the member
}

// ping is one that was not acked yet, neither directly nor through others.
type ping struct {
	at       time.Time
	watches  []*Watch
	question // zero for one of the engine's
}

// MaxPings is more than wait at once, unless nearly everybody is silent: the probe loop's (one at a time), those relayed for others, and this node's looks, which are 16 patient ones of 8
// pings, up to 128 last ones of 3 that wait for late answers, and 512 members of a roll call.
const MaxPings = 2048

// lateAnswers tell that a member is late; another member may have relayed a single one.
const lateAnswers = 2

// Watch is one look at a member: the pings of it that are sent from its beginning until noMore, whoever sent them, and
// their answers.
type Watch struct {
	name   string
	least  int
	inTime time.Duration // after which an answer is late
	Enough chan struct{} // closed when all reaches least, or late answers tell that the member is late

	over, forgotten bool // guarded by Pings.mu; noMore, forget was called
	told            bool // guarded by Pings.mu; Enough is closed
	sent            int  // guarded by Pings.mu
	all             int  // guarded by Pings.mu; answers
	late            int  // guarded by Pings.mu; of all
}

// Watch begins to count the answers of a member, until forget is called once.
func (t *Pings) Watch(name string, enough int, inTime time.Duration) *Watch {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.watches == nil {
		t.watches = make(map[string][]*Watch)
	}
	w := &Watch{name: name, least: enough, inTime: inTime, Enough: make(chan struct{})}
	t.watches[name] = append(t.watches[name], w)
	t.active.Add(1)
	return w
}

// Watches returns how many are not forgotten.
func (t *Pings) Watches() int { return int(t.active.Load()) }

// Forget ends a watch.
func (t *Pings) Forget(w *Watch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w.forgotten = true
	rest := slices.DeleteFunc(t.watches[w.name], func(other *Watch) bool { return other == w })
	if t.watches[w.name] = rest; len(rest) == 0 {
		delete(t.watches, w.name)
	}
	t.active.Add(-1)
}

// NoMore ends the counting of pings; their answers are still counted.
func (t *Pings) NoMore(w *Watch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w.over = true
}

// Counts returns how many pings were sent so far, how many of them were answered, and how many of those late.
func (t *Pings) Counts(w *Watch) (sent, all, late int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return w.sent, w.all, w.late
}

// Sent takes that a ping of the engine's is on its way.
func (t *Pings) Sent(seqNo uint32) {
	if seqNo >= wire.OwnPings { // the engine has counted that far; its answer is taken for one to a question
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		t.open = make(map[uint32]ping)
	}
	if len(t.open)-t.asking >= MaxPings && seqNo-t.swept > MaxPings/4 { // all but a few are over: nobody answered
		t.swept = seqNo
		maps.DeleteFunc(t.open, func(old uint32, p ping) bool { return old < wire.OwnPings && seqNo-old > MaxPings/2 && !p.watched() })
	}
	if len(t.open)-t.asking < MaxPings {
		t.open[seqNo] = ping{at: time.Now()}
	}
}

// watched says whether somebody still counts the answer, however late.
func (p ping) watched() bool {
	return slices.ContainsFunc(p.watches, func(w *Watch) bool { return !w.forgotten })
}

// Addressed takes for whom a ping is that was sent just now, and reports whether that member is being watched.
func (t *Pings) Addressed(seqNo uint32, name string) (watched bool) {
	if t.Watches() == 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	p, known := t.open[seqNo]
	if !known {
		return len(t.watches[name]) > 0
	}
	for _, w := range t.watches[name] {
		if !w.over {
			w.sent++
			p.watches = append(p.watches, w)
		}
	}
	t.open[seqNo] = p
	return len(t.watches[name]) > 0
}

// Acked takes that a ping of the engine's was answered, and says whether it waited for that. What is answered is forgotten: else many that are answered at once would push
// out one that still waits, and Close would wait with it.
func (t *Pings) Acked(seqNo uint32) (waited bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, waited := t.open[seqNo]
	delete(t.open, seqNo)
	for _, w := range p.watches {
		w.all++
		if time.Since(p.at) > w.inTime {
			w.late++
		}
		if !w.told && (w.all >= w.least || w.late >= lateAnswers && 2*w.late > w.all) {
			w.told = true
			close(w.Enough)
		}
	}
	return waited
}

// Open returns the engine's pings that were sent no longer ago than that and not acked.
func (t *Pings) Open(longest time.Duration) (seqNos []uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for seqNo, p := range t.open {
		if seqNo < wire.OwnPings && time.Since(p.at) <= longest {
			seqNos = append(seqNos, seqNo)
		}
	}
	return seqNos
}
