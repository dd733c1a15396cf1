package live

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine"
)

// LinkEvent is an event of the observer about one of its links, or about a member that it cannot reach.
type LinkEvent struct {
	At       time.Duration
	Observer int
	Peer     string
	Kind     string // empty means httpapi.EventLink
	Fields   map[string]string
}

// readLinkEvents reads the events about links and pauses of a process that still runs at the end.
func (l *life) readLinkEvents(ctx context.Context) error {
	var events []httpapi.Event
	kinds := []string{httpapi.EventLink, httpapi.EventUnreachable, httpapi.EventPause}
	options := httpapi.EventOptions{Since: l.epoch + "-0.0", Include: kinds, NoFollow: true}
	err := l.node.api().Events(ctx, options, func(ev httpapi.Event) error {
		if slices.Contains(options.Include, ev.Kind) {
			events = append(events, ev)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("link events: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.links = events
	return nil
}

func (e LinkEvent) tell(rec engine.Recorder) {
	engine.TellOptIn(rec, e.At, e.Observer, cmp.Or(e.Kind, httpapi.EventLink), e.Peer, e.Fields)
}
