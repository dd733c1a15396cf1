package gossip

import (
	"context"
	"maps"
	"slices"

	"heartbeat/gossip/internal/base/eventlog"
)

// Watcher reads a node's events in order. It is made by Node.Watch, needs no
// closing, and must be used by one goroutine at a time.
type Watcher struct {
	events, optIn *eventlog.Reader[Event]
	kinds         *[]string // a pointer keeps Watcher comparable; nil until Include
}

func (n *Node) watch(from uint64) *Watcher {
	var first uint64
	if from > 0 {
		first = n.optIn.Search(func(e Event) bool { return e.ID+1 >= from })
	}
	return &Watcher{events: n.events.Read(from), optIn: n.optIn.Read(first)}
}

// Include makes w also return events of these opt-in kinds, and returns w. Call it before Next.
func (w *Watcher) Include(kinds ...string) *Watcher {
	w.kinds = new(slices.Clone(kinds))
	return w
}

// OptInCursor returns how many opt-in events w has passed. To resume a watcher exactly, give the last Event.ID plus one
// to Node.Watch and this number to SeekOptIn.
func (w *Watcher) OptInCursor() uint64 { return w.optIn.Passed() }

// SeekOptIn sets the position that OptInCursor returns.
func (w *Watcher) SeekOptIn(cursor uint64) { w.optIn.MoveTo(cursor + 1) }

// Next waits for the next event. A watcher that has fallen more than Config.EventBuffer events behind first gets a
// notice with Event.Lost set. Next returns ctx's error, or ErrClosed once the node is closed and all events were read.
func (w *Watcher) Next(ctx context.Context) (Event, error) {
	for {
		// Peek at the numbered log first: every opt-in event that precedes the result is then visible below.
		events := *w.events
		read, more, err := events.Poll()
		ev, moreOptIn, ok := w.pollOptIn()
		switch {
		case ok:
			return ev.clone(), nil
		case err != nil:
			return Event{}, ErrClosed
		case more == nil:
			*w.events = events
			read.Event.ID, read.Event.Lost = read.ID, read.Lost
			return read.Event.clone(), nil
		}
		select {
		case <-more:
		case <-moreOptIn:
		case <-ctx.Done():
			return Event{}, ctx.Err()
		}
	}
}

// pollOptIn takes the next included event, if it precedes the next numbered one.
func (w *Watcher) pollOptIn() (_ Event, more <-chan struct{}, ok bool) {
	for w.kinds != nil {
		optIn := *w.optIn
		read, more, _ := optIn.Poll() // this log is never closed
		if more != nil || read.Event.ID > w.events.Passed() {
			return Event{}, more, false
		}
		*w.optIn = optIn
		if read.Lost > 0 {
			return Event{ID: w.events.Passed() + 1, Lost: read.Lost}, nil, true
		}
		if slices.Contains(*w.kinds, EventAll) || slices.Contains(*w.kinds, read.Event.Detail.Kind) {
			return read.Event, nil, true
		}
	}
	return Event{}, nil, false
}

func (e Event) clone() Event {
	e.Change.Member, e.Change.CauseArgs = e.Change.Member.Clone(), maps.Clone(e.Change.CauseArgs)
	if e.Service != nil {
		e.Service = new(*e.Service)
		e.Service.Instance.Tags = maps.Clone(e.Service.Instance.Tags)
	}
	if e.Detail != nil {
		e.Detail = new(*e.Detail)
		e.Detail.Fields = maps.Clone(e.Detail.Fields)
	}
	return e
}
