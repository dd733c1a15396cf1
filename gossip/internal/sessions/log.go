package sessions

import (
	"context"
	"sync"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

// Event is what has become of a session, with its place in the order of this node.
type Event struct {
	ID uint64 // from 1
	At time.Time
	session.Change
	Lost uint64 // so many events before this one are gone: whoever reads was too slow
}

// logSize is how many events are held for those who read them.
const logSize = 1 << 16

// log has the newest events. It is safe for concurrent use.
type log struct {
	mu     sync.Mutex
	events []Event       // guarded by mu; a ring once there are logSize
	last   uint64        // guarded by mu
	more   chan struct{} // guarded by mu; closed with the next event; nil while nobody waits
}

func (l *log) add(at time.Time, changes []session.Change) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range changes {
		l.last++
		ev := Event{ID: l.last, At: at, Change: c}
		if len(l.events) < logSize {
			l.events = append(l.events, ev)
			continue
		}
		l.events[(l.last-1)%logSize] = ev
	}
	if l.more != nil && len(changes) > 0 {
		close(l.more)
		l.more = nil
	}
}

// next returns the event of that number, or the oldest one that is held, and waits for it.
func (l *log) next(ctx context.Context, id uint64) (Event, error) {
	for {
		l.mu.Lock()
		if id <= l.last {
			oldest := l.last - uint64(len(l.events)) + 1
			ev := l.events[(max(id, oldest)-1)%logSize]
			l.mu.Unlock()
			if id < oldest {
				ev.Lost = oldest - id
			}
			return ev, nil
		}
		if l.more == nil {
			l.more = make(chan struct{})
		}
		more := l.more
		l.mu.Unlock()
		select {
		case <-more:
		case <-ctx.Done():
			return Event{}, context.Cause(ctx)
		}
	}
}

func (l *log) newest() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}
