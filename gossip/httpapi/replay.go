package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/usertext"
)

// EventEnd is the last event of a stream that does not follow. The Client does not pass it on.
const EventEnd = "end"

// EventStore holds what WatchEvents returned, in this run of the node and in earlier ones.
type EventStore interface {
	// After returns the next events after the ID, or the oldest if that is empty. It returns none at the end and for
	// an unknown run. An EventLost notice stands for events that it no longer has.
	After(id string) ([]Event, error)
	// Seek returns the ID of the last event before the first that is not older than t, or "" if none precedes that.
	// The store has no events from before begins, which is zero if it is empty.
	Seek(t time.Time) (id string, begins time.Time, err error)
}

// WatchEvents returns a function that yields all events of the node's run for an EventStore, starting with an
// EventReset. Their IDs have the form epoch-number.cursor, and rise in that order. After ctx has ended, the function
// still returns the events that are waiting.
func WatchEvents(node Node) func(context.Context) (Event, error) {
	info, watcher := node.Info(), node.Watch(1).Include(EventAll)
	watcher.SeekOptIn(0)
	events := &eventStream{source: watcher, optIn: watcher, epoch: info.Epoch, now: time.Now}
	first := new(resetNotice(events.position(), info.Started))
	return func(ctx context.Context) (Event, error) {
		if ev := first; ev != nil {
			first = nil
			return *ev, nil
		}
		return events.read(ctx)
	}
}

func resetNotice(id string, at time.Time) Event {
	return Event{ID: id, Kind: EventReset, At: at.UTC(),
		Reason: "the agent started, and event numbers begin again; read the member list again"}
}

// parseSinceTime reads the forms of since that are not an event ID.
func parseSinceTime(text string, now time.Time) (time.Time, bool) {
	if ago, err := usertext.Duration(text); err == nil && ago >= 0 {
		return now.Add(-ago), true
	}
	t, err := time.Parse(time.RFC3339, text)
	return t, err == nil
}

// replay serves a stream from the EventStore while it is behind the node's buffer, and from that buffer otherwise.
type replay struct {
	server *Server
	live   *eventStream
	follow bool

	active bool    // the store is the source
	cursor string  // of the last event from the store
	queue  []Event // read from the store
	notice *Event  // to send first
	ended  bool
}

func (s *Server) newReplay(live *eventStream, begin start, follow bool) *replay {
	r := &replay{server: s, live: live, follow: follow}
	store, started := s.cfg.Events, s.cfg.Node.Info().Started
	switch {
	case begin.earlier != "" && store != nil:
		r.active, r.cursor = true, begin.earlier
	case begin.reset:
		r.notice = new(resetNotice(live.position(), s.now()))
	case !begin.since.IsZero():
		var begins time.Time
		if r.active = store != nil; r.active {
			var err error
			if r.cursor, begins, err = store.Seek(begin.since); err != nil {
				s.log.Warn().Err(err).Msg("cannot read the event history")
				r.active = false
			}
		}
		if begins.IsZero() {
			begins = started
		}
		if begins.After(begin.since) {
			r.notice = &Event{ID: r.position(), Kind: EventLost, At: begins.UTC(),
				Reason: "this node has no events from before " + begins.UTC().Format(time.RFC3339)}
		}
	}
	return r
}

// position is the ID from which the client would resume.
func (r *replay) position() string {
	if !r.active {
		return r.live.position()
	}
	if r.live.kinds == nil {
		id, _ := cutOptInCursor(r.cursor)
		return id
	}
	return r.cursor
}

// next returns nil for an event that is filtered out.
func (r *replay) next(ctx context.Context) (*sseEvent, error) {
	switch ev := r.notice; {
	case ev != nil:
		r.notice = nil
		return new(encodeEvent(*ev)), nil
	case r.ended:
		return nil, io.EOF
	case r.active:
		return r.nextStored(), nil
	}
	wait := ctx
	if !r.follow {
		var cancel func()
		wait, cancel = context.WithCancel(ctx)
		cancel()
	}
	before := r.live.position()
	ev, err := r.live.next(wait)
	switch {
	case !r.follow && errors.Is(err, context.Canceled):
		r.ended = true
		return new(encodeEvent(Event{ID: r.position(), Kind: EventEnd, At: r.server.now().UTC()})), nil
	case ev != nil && ev.name == EventLost && r.server.cfg.Events != nil:
		if !strings.HasPrefix(r.cursor, before+".") { // else the cursor is the same place, only more exact
			r.cursor = before
		}
		if r.active = r.fill() == nil && len(r.queue) > 0; r.active {
			return nil, nil
		}
	}
	return ev, err
}

func (r *replay) fill() (err error) {
	if len(r.queue) == 0 {
		r.queue, err = r.server.cfg.Events.After(r.cursor)
	}
	return err
}

func (r *replay) nextStored() *sseEvent {
	if err := r.fill(); err != nil {
		r.server.log.Warn().Err(err).Msg("cannot read the event history")
		lost := Event{ID: r.position(), Kind: EventLost, At: r.server.now().UTC(),
			Reason: fmt.Sprintf("cannot read the event history: %v", err)}
		r.goLive()
		return new(encodeEvent(lost))
	}
	if len(r.queue) == 0 {
		r.goLive()
		return nil
	}
	ev := r.queue[0]
	passed, _ := cutOptInCursor(r.cursor)
	numbered, _ := cutOptInCursor(ev.ID)
	r.queue, r.cursor = r.queue[1:], ev.ID
	ev.ID = r.position()
	wanted := numbered != passed // an ID without an opt-in cursor comes before its own event in the store
	if optIn := ev.Node != "" || ev.Fields != nil; optIn {
		wanted = slices.Contains(r.live.kinds, EventAll) || slices.Contains(r.live.kinds, ev.Kind)
	} else if ev.Kind == EventLost {
		wanted = true
	}
	if !wanted || !r.live.wants(ev) {
		return nil
	}
	return new(encodeEvent(ev))
}

// goLive continues in the node's buffer, after the last event from the store.
func (r *replay) goLive() {
	r.active = false
	numbered, optIn := cutOptInCursor(r.cursor)
	epoch, passed, err := parseEventID(numbered)
	if err != nil || epoch != r.live.epoch { // the store has nothing of this run, and live is still at its start
		if err == nil {
			r.notice = new(resetNotice(r.live.position(), r.server.cfg.Node.Info().Started))
		}
		return
	}
	watcher := r.server.cfg.Node.Watch(passed + 1)
	r.live.source, r.live.passed = watcher, passed
	if r.live.kinds != nil {
		r.live.optIn = watcher.Include(r.live.kinds...)
		if optIn != nil {
			watcher.SeekOptIn(*optIn)
		}
	}
}
