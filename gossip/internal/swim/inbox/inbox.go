// Package inbox queues what a node's core is to be told, by whoever must not wait for it.
package inbox

import (
	"sync"

	"heartbeat/membership"
)

// Most bounds the droppable inputs in an inbox. What the engine has
// decided is never dropped: it is bounded by the engine's own table.
const Most = 8192

// Inbox queues what the engine's callbacks and the tap report. Putting never
// blocks, for callbacks run under the engine's lock.
type Inbox struct {
	Wake chan struct{} // holds a token while something waits

	mu      sync.Mutex
	closed  bool               // guarded by mu; what comes then is dropped
	waiting []membership.Input // guarded by mu
	spare   []membership.Input // guarded by mu; the last batch, to be filled again
	dropped uint64             // guarded by mu
}

// New returns an empty inbox.
func New() *Inbox { return &Inbox{Wake: make(chan struct{}, 1)} }

// Put queues what must not be lost.
func (b *Inbox) Put(in membership.Input) {
	b.mu.Lock()
	if !b.closed {
		b.waiting = append(b.waiting, in)
	}
	b.mu.Unlock()
	b.signal()
}

// Close makes the inbox drop what comes from now on: the engine's timers
// outlive it.
func (b *Inbox) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
}

// Offer is Put for inputs that the network sends again anyway. It says whether
// there was room.
func (b *Inbox) Offer(in membership.Input) bool {
	b.mu.Lock()
	full := len(b.waiting) >= Most
	switch {
	case full:
		b.dropped++
	case !b.closed:
		b.waiting = append(b.waiting, in)
	}
	b.mu.Unlock()
	if !full {
		b.signal()
	}
	return !full
}

func (b *Inbox) signal() {
	select {
	case b.Wake <- struct{}{}:
	default:
	}
}

// Take returns everything that waits, in order.
func (b *Inbox) Take() []membership.Input {
	b.mu.Lock()
	defer b.mu.Unlock()
	batch := b.waiting
	b.waiting, b.spare = b.spare[:0], nil
	return batch
}

// Recycle gives a drained batch back for reuse.
func (b *Inbox) Recycle(batch []membership.Input) {
	clear(batch)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.spare = batch[:0]
}

// Dropped counts the inputs that found no room.
func (b *Inbox) Dropped() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.dropped
}
