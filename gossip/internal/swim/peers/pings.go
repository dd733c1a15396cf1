package peers

import (
	"maps"
	"sync"
	"time"

	"heartbeat/gossip/wire"
)

// Pings tracks the pings that wait for an ack. Sequence numbers below wire.OwnPings are memberlist's: its own probes
// and those that it relays. The tap records them, so that the node can complete them.
// Higher numbers are the node's own pings (questions.go). The zero value is ready, and safe for
// concurrent use.
type Pings struct {
	mu     sync.Mutex
	open   map[uint32]ping // guarded by mu; by sequence number; at most MaxPings of memberlist's
	asking int             // guarded by mu; how many of them are questions
	asked  uint32          // guarded by mu; the number of the next question
	swept  uint32          // guarded by mu; the ping at which old ones were forgotten last
}

// ping is a ping without a direct or indirect ack so far.
type ping struct {
	at       time.Time
	question // zero for memberlist's pings
}

// MaxPings exceeds the number of outstanding pings unless nearly all members are silent. They are memberlist's probe
// (one at a time) and the pings that it relays.
const MaxPings = 2048

// Pings to members that have vanished are never answered. They are looked for once in expireEvery pings.
const expireEvery, expireAfter = 64, 2 * time.Minute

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
		maps.DeleteFunc(t.open, func(old uint32, _ ping) bool { return old < wire.OwnPings && seqNo-old > MaxPings/2 })
	}
	if seqNo%expireEvery == 0 {
		before := time.Now().Add(-expireAfter)
		maps.DeleteFunc(t.open, func(old uint32, p ping) bool {
			return old < wire.OwnPings && seqNo-old > expireEvery && p.at.Before(before)
		})
	}
	if len(t.open)-t.asking < MaxPings {
		t.open[seqNo] = ping{at: time.Now()}
	}
}

// Acked records the ack of a memberlist ping, and reports whether it was outstanding. Answered pings are removed,
// because they could otherwise evict one that still waits, and Close would have to wait for it.
func (t *Pings) Acked(seqNo uint32) (waited bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, waited = t.open[seqNo]
	delete(t.open, seqNo)
	return waited
}

// Waits reports whether a memberlist ping is still unanswered.
func (t *Pings) Waits(seqNo uint32) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, waits := t.open[seqNo]
	return waits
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
