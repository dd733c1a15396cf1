// Package msgqueue queues messages from other members for a worker, because memberlist's goroutine, which delivers
// them, must not block.
package msgqueue

import "sync"

// Letter is one with its sender.
type Letter[T any] struct {
	From string
	Text T
}

// maxWaiting bounds the letters that wait; whoever has sent more sends them again.
const maxWaiting = 1024

// Box is where letters wait. Its zero value is ready, and safe for concurrent use.
type Box[T any] struct {
	mu      sync.Mutex  // held for moments only
	letters []Letter[T] // guarded by mu; at most maxWaiting
}

// Put adds a letter if there is room.
func (b *Box[T]) Put(from string, text T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.letters) < maxWaiting {
		b.letters = append(b.letters, Letter[T]{from, text})
	}
}

// Take returns what has come since the last call, in order.
func (b *Box[T]) Take() []Letter[T] {
	b.mu.Lock()
	defer b.mu.Unlock()
	letters := b.letters
	b.letters = nil
	return letters
}
