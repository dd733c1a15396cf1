package swim

import (
	"sync"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// MaxOffered bounds the droppable inputs in the inbox. memberlist's own decisions are never dropped; its member table
// bounds them.
const MaxOffered = 8192

// inbox queues inputs for the core. Adding one never blocks, because memberlist's callbacks run under its lock.
type inbox struct {
	Wake chan struct{} // holds a token while something waits

	mu      sync.Mutex
	closed  bool               // guarded by mu; what comes then is dropped
	waiting []membership.Input // guarded by mu
	spare   []membership.Input // guarded by mu; the last batch, to be filled again
	dropped uint64             // guarded by mu
}

func newInbox() *inbox { return &inbox{Wake: make(chan struct{}, 1)} }

// Put queues an input that must not be lost.
func (b *inbox) Put(in membership.Input) {
	b.mu.Lock()
	if !b.closed {
		b.waiting = append(b.waiting, in)
	}
	b.mu.Unlock()
	wait.Signal(b.Wake)
}

// Close drops all later inputs. memberlist's suspicion timers can fire after its shutdown.
func (b *inbox) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
}

// Offer queues an input that the network will repeat, and reports whether there was room.
func (b *inbox) Offer(in membership.Input) bool {
	b.mu.Lock()
	full := len(b.waiting) >= MaxOffered
	switch {
	case full:
		b.dropped++
	case !b.closed:
		b.waiting = append(b.waiting, in)
	}
	b.mu.Unlock()
	if !full {
		wait.Signal(b.Wake)
	}
	return !full
}

// Take returns everything that waits, in order.
func (b *inbox) Take() []membership.Input {
	b.mu.Lock()
	defer b.mu.Unlock()
	batch := b.waiting
	b.waiting, b.spare = b.spare[:0], nil
	return batch
}

// Recycle gives a drained batch back for reuse.
func (b *inbox) Recycle(batch []membership.Input) {
	clear(batch)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.spare = batch[:0]
}

// Dropped counts the inputs that found no room.
func (b *inbox) Dropped() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.dropped
}
