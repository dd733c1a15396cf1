// Package eventlog keeps the newest events of a node for any number of readers.
//
// A watcher is a cursor into a bounded ring. A slow one loses the oldest events, learns how many, and never blocks the
// node. A node's member, service and announcement events have consecutive IDs. Kinds from Host.Emit are opt-in and have
// a second ring, so they leave no gaps in those IDs and cannot evict the others.
package eventlog

import (
	"context"
	"errors"
	"sort"
	"sync"
)

// Log is a ring of the newest events that all readers share. A reader
// is only a cursor into it, so a slow or forgotten one costs the node nothing
// and can never block it.
type Log[E any] struct {
	mu     sync.Mutex
	size   int               // most events held
	pack   func(E) Packed[E] // see NewPacked; may be nil
	ring   []Packed[E]       // guarded by mu; grows to size, and is indexed by slot
	first  uint64            // guarded by mu; ID of the first event since New or Discard
	next   uint64            // guarded by mu; ID of the next event, starts at 1
	wake   chan struct{}     // guarded by mu; closed and replaced at each append; nil while nobody waits
	closed bool              // guarded by mu
}

// New returns an empty log for that many events.
func New[E any](size int) *Log[E] { return &Log[E]{size: size, first: 1, next: 1} }

// Packed is an event in the form in which the log keeps it.
type Packed[E any] interface{ Unpack() E }

// NewPacked is New with a function that returns a smaller form of an event, or nil to keep it whole.
func NewPacked[E any](size int, pack func(E) Packed[E]) *Log[E] {
	l := New[E](size)
	l.pack = pack
	return l
}

type whole[E any] struct{ event E }

func (w *whole[E]) Unpack() E { return w.event }

// keep returns the form in which to keep an event. It reuses the memory of the one that it replaces, if it can.
func (l *Log[E]) keep(e E, replaced Packed[E]) Packed[E] {
	if l.pack != nil {
		if packed := l.pack(e); packed != nil {
			return packed
		}
	}
	w, ok := replaced.(*whole[E])
	if !ok {
		w = new(whole[E])
	}
	w.event = e
	return w
}

// Append gives the event the next ID and wakes the readers.
func (l *Log[E]) Append(e E) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.ring) < l.size {
		l.ring = append(l.ring, nil)
	}
	slot := &l.ring[l.slot(l.next)]
	*slot = l.keep(e, *slot)
	l.next++
	l.wakeLocked()
}

// Discard frees all events. A reader that has not had them reports them as lost.
func (l *Log[E]) Discard() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ring, l.first = nil, l.next
}

// Close lets readers come to the end.
func (l *Log[E]) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.wakeLocked()
}

func (l *Log[E]) wakeLocked() {
	if l.wake != nil {
		close(l.wake)
		l.wake = nil
	}
}

func (l *Log[E]) slot(id uint64) uint64 { return (id - l.first) % uint64(l.size) }

// Last is the ID of the newest event, 0 when there is none.
func (l *Log[E]) Last() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.next - 1
}

// Read returns a reader that starts with event from; zero means the next
// one to happen. A number past the log's end means the next one, too.
func (l *Log[E]) Read(from uint64) *Reader[E] {
	l.mu.Lock()
	defer l.mu.Unlock()
	if from == 0 || from > l.next {
		from = l.next
	}
	return &Reader[E]{log: l, cursor: from}
}

// Search returns the ID of the first event that satisfies match, which must hold for all later events too. If that
// event may have been dropped, it returns a dropped ID, so that a reader reports a loss.
func (l *Log[E]) Search(match func(E) bool) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	oldest := l.next - uint64(len(l.ring))
	i := sort.Search(len(l.ring), func(i int) bool { return match(l.ring[l.slot(oldest+uint64(i))].Unpack()) })
	if i == 0 && oldest > 1 {
		return oldest - 1
	}
	return oldest + uint64(i)
}

// ErrEnd: the log is closed, and the reader has had all of it.
var ErrEnd = errors.New("the log is closed")

// Reader reads a log in order. It needs no closing, and is for one goroutine at a time.
type Reader[E any] struct {
	log    *Log[E]
	cursor uint64 // ID of the next event to hand out
}

// Passed is the ID before the one that the reader returns next.
func (r *Reader[E]) Passed() uint64 { return r.cursor - 1 }

// MoveTo positions the reader as Log.Read does.
func (r *Reader[E]) MoveTo(from uint64) { *r = *r.log.Read(from) }

// Read is an event with its ID or, when the reader was too slow, how many events before that ID it has lost, and no event.
type Read[E any] struct {
	ID, Lost uint64
	Event    E
}

// Next returns what comes next, and waits for it. It fails with ctx's error or ErrEnd.
func (r *Reader[E]) Next(ctx context.Context) (Read[E], error) {
	for {
		read, wait, err := r.Poll()
		if err != nil || wait == nil {
			return read, err
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return Read[E]{}, ctx.Err()
		}
	}
}

// Poll returns what comes next, or a channel that is closed when it is worth to ask
// again.
func (r *Reader[E]) Poll() (Read[E], <-chan struct{}, error) {
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if oldest := l.next - uint64(len(l.ring)); r.cursor < oldest {
		lost := oldest - r.cursor
		r.cursor = oldest
		return Read[E]{ID: oldest, Lost: lost}, nil, nil
	}
	if r.cursor < l.next {
		r.cursor++
		return Read[E]{ID: r.cursor - 1, Event: l.ring[l.slot(r.cursor-1)].Unpack()}, nil, nil
	}
	if l.closed {
		return Read[E]{}, nil, ErrEnd
	}
	if l.wake == nil {
		l.wake = make(chan struct{})
	}
	return Read[E]{}, l.wake, nil
}
