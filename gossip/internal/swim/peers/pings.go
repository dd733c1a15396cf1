package peers

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/wire"
)

// Pings tracks the pings that wait for an ack. Sequence numbers below wire.OwnPings are memberlist's: its own probes
// and those that this node asks it to send. memberlist reports neither which ping was answered nor late acks, so the
// tap records them. Higher numbers are the node's own pings (questions.go). The zero value is ready, and safe for
// concurrent use.
type Pings struct {
	active atomic.Int32 // open watches; while it is 0, the targets of pings need not be tracked

	mu      sync.Mutex
	open    map[uint32]ping     // guarded by mu; by sequence number; at most MaxPings of memberlist's
	asking  int                 // guarded by mu; how many of them are questions
	asked   uint32              // guarded by mu; questions so far
	swept   uint32              // guarded by mu; the ping at which old ones were forgotten last
	watches map[string][]*Watch // guarded by mu; by the member
}

// ping is a ping without a direct or indirect ack so far.
type ping struct {
	at       time.Time
	watches  []*Watch
	question // zero for memberlist's pings
}

// MaxPings exceeds the number of outstanding pings unless nearly all members are silent. They are memberlist's probe
// (one at a time), relayed pings, 16 extended probes of 8 pings, up to 128 final probes of 3 that wait for late acks,
// and 512 members of a roll call.
const MaxPings = 2048

// Pings to members that have vanished are never answered. They are looked for once in expireEvery pings.
const expireEvery, expireAfter = 64, 2 * time.Minute

// lateAnswers is how many late acks show that a member is slow. A single one may have been relayed.
const lateAnswers = 2

// Watch counts the pings to one member from its start until NoMore, whatever sent them, and their acks.
type Watch struct {
	name   string
	least  int
	inTime time.Duration // after which an answer is late
	Enough chan struct{} // closed when all reaches least, or late acks show that the member is slow

	over, forgotten bool // guarded by Pings.mu; NoMore or Forget was called
	told            bool // guarded by Pings.mu; Enough is closed
	sent            int  // guarded by Pings.mu
	all             int  // guarded by Pings.mu; answers
	late            int  // guarded by Pings.mu; of all
}

// Watch starts counting a member's acks. The caller must call Forget once.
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

// Watches returns the number of open watches.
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

// Sent records an outbound memberlist ping.
func (t *Pings) Sent(seqNo uint32) {
	if seqNo >= wire.OwnPings { // memberlist's counter has reached the range of questions
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		t.open = make(map[uint32]ping)
	}
	if len(t.open)-t.asking >= MaxPings && seqNo-t.swept > MaxPings/4 { // nearly all of them have timed out
		t.swept = seqNo
		maps.DeleteFunc(t.open, func(old uint32, p ping) bool { return old < wire.OwnPings && seqNo-old > MaxPings/2 && !p.watched() })
	}
	if seqNo%expireEvery == 0 {
		before := time.Now().Add(-expireAfter)
		maps.DeleteFunc(t.open, func(old uint32, p ping) bool {
			return old < wire.OwnPings && seqNo-old > expireEvery && p.at.Before(before) && !p.watched()
		})
	}
	if len(t.open)-t.asking < MaxPings {
		t.open[seqNo] = ping{at: time.Now()}
	}
}

// watched reports whether an open watch still counts the ack.
func (p ping) watched() bool {
	return slices.ContainsFunc(p.watches, func(w *Watch) bool { return !w.forgotten })
}

// Addressed records the target of a ping that was just sent, and reports whether that member is being watched.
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

// Acked records the ack of a memberlist ping, and reports whether it was outstanding. Answered pings are removed,
// because they could otherwise evict one that still waits, and Close would have to wait for it.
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

// Open returns memberlist's unanswered pings that are at most longest old.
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
