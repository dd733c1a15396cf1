package gossip

import (
	"testing"

	"heartbeat/gossip/internal/base/eventlog"
	"heartbeat/membership"
)

func TestWatchersShareNothing(t *testing.T) {
	l := eventlog.New[Event](8)
	a, b := &Watcher{events: l.Read(0)}, &Watcher{events: l.Read(0)}
	l.Append(Event{Change: membership.Change{Member: membership.Member{Name: "n1", Tags: map[string]string{"k": "v"}}}})
	ev, _ := a.Next(t.Context())
	ev.Change.Member.Tags["k"] = "spoilt"
	if ev, _ := b.Next(t.Context()); ev.Change.Member.Tags["k"] != "v" {
		t.Error("one watcher's change shows at another")
	}
}
