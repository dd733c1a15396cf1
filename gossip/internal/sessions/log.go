package sessions

import (
	"context"
	"time"

	"heartbeat/gossip/internal/base/eventlog"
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

// events publishes the changes of sessions.
type events struct {
	log  *eventlog.Log[Event] // safe for concurrent use
	ends map[session.Kind]uint64
}

func (e *events) publish(now time.Time, changes []session.Change) {
	for _, c := range changes {
		e.log.Append(Event{At: now, Change: c})
		switch c.Kind {
		case session.Expired, session.Closed, session.Lost, session.Moved:
			e.ends[c.Kind]++
		}
	}
}

// Next returns the event of that number, or the oldest that is held after it, and waits for it.
func (k *Manager) Next(ctx context.Context, id uint64) (Event, error) {
	for events := k.events.log.Read(max(id, 1)); ; {
		read, err := events.Next(ctx)
		if err != nil {
			return Event{}, context.Cause(ctx)
		}
		if read.Lost == 0 && read.ID >= id {
			read.Event.ID, read.Event.Lost = read.ID, read.ID-id
			return read.Event, nil
		}
	}
}

// Newest is the number of the newest event; 0 before the first.
func (k *Manager) Newest() uint64 { return k.events.log.Last() }
