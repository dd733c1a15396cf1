package fabric

import "sync"

// backlog is a bounded queue that is read through a channel. If the channel is smaller than the limit, the queue takes
// little memory while its reader keeps up, which matters with thousands of endpoints.
type backlog[T any] struct {
	out   chan T
	done  <-chan struct{} // ends the goroutine that refills out
	limit int

	mu       sync.Mutex
	overflow []T // guarded by mu; follows what is in out, and is not empty exactly while refill runs
}

// smallChannel is how many items a small backlog hands over without a goroutine.
const smallChannel = 16

func newBacklog[T any](limit int, small bool, done <-chan struct{}) *backlog[T] {
	size := limit
	if small {
		size = smallChannel
	}
	return &backlog[T]{out: make(chan T, size), done: done, limit: limit}
}

// put adds an item without blocking. It returns false if the queue is full.
func (b *backlog[T]) put(item T) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.out)+len(b.overflow) >= b.limit {
		return false
	}
	if len(b.overflow) == 0 {
		select {
		case b.out <- item:
			return true
		default:
			go b.refill(item)
		}
	}
	b.overflow = append(b.overflow, item)
	return true
}

func (b *backlog[T]) refill(next T) {
	for {
		select {
		case b.out <- next:
		case <-b.done:
			return
		}
		b.mu.Lock()
		if len(b.overflow) <= 1 {
			b.overflow = nil
			b.mu.Unlock()
			return
		}
		b.overflow = b.overflow[1:]
		next = b.overflow[0]
		b.mu.Unlock()
	}
}

func (b *backlog[T]) len() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.out) + len(b.overflow)
}

// drain removes and returns the items that were not read. done must be closed. An item that is being handed over may
// be both read and returned.
func (b *backlog[T]) drain() []T {
	b.mu.Lock()
	defer b.mu.Unlock()
	items := b.overflow
	for b.overflow = nil; ; {
		select {
		case item := <-b.out:
			items = append(items, item)
		default:
			return items
		}
	}
}
