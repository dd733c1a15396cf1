package live

import (
	"context"
	"errors"
	"fmt"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine"
)

// LinkEvent is an event of the observer about one of its links.
type LinkEvent struct {
	At       time.Duration
	Observer int
	Peer     string
	Fields   map[string]string
}

// readLinkEvents reads the link events of a process that still runs at the end. An agent that has none of that kind,
// because it is an older release, rejects the request.
func (l *life) readLinkEvents(ctx context.Context) error {
	var events []httpapi.Event
	options := httpapi.EventOptions{Since: l.epoch + "-0.0", Include: []string{httpapi.EventLink}, NoFollow: true}
	err := l.node.api().Events(ctx, options, func(ev httpapi.Event) error {
		if ev.Kind == httpapi.EventLink {
			events = append(events, ev)
		}
		return nil
	})
	if refused, ok := errors.AsType[*httpapi.APIError](err); err != nil && (!ok || refused.Type != httpapi.ProblemBadRequest) {
		return fmt.Errorf("link events: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.links = events
	return nil
}

func (e LinkEvent) tell(rec engine.Recorder) {
	if rec, ok := rec.(engine.LinkRecorder); ok {
		rec.Linked(e.At, e.Observer, e.Peer, e.Fields)
	}
}
