package gossip

import (
	"net/netip"
	"reflect"
	"testing"
	"time"

	"heartbeat/gossip/internal/base/eventlog"
	"heartbeat/membership"
)

func TestPlainChangesArePackedWithoutLoss(t *testing.T) {
	began := time.Now()
	core, err := membership.New(membership.Config{Self: "n1"}, began)
	if err != nil {
		t.Fatal(err)
	}
	var events []Event
	for i, input := range []membership.Input{
		membership.Joined{Name: "w1", Addr: netip.MustParseAddrPort("10.0.0.2:7946"), Tags: map[string]string{"a": "b"}},
		membership.EngineLeft{Name: "w1", Incarnation: 1},
	} {
		for _, effect := range core.Step(began.Add(time.Duration(i+1)*time.Second), input) {
			if changed, ok := effect.(membership.Changed); ok && changed.Change.Member.Name == "w1" {
				events = append(events, Event{Change: changed.Change})
			}
		}
	}
	if len(events) != 2 || packEvent(events[0]) == nil || packEvent(events[1]) == nil {
		t.Fatalf("a join and a leave are not both packed: %+v", events)
	}
	forced := events[1]
	forced.Change.By, forced.Change.Member.ForcedOut = []string{"n2"}, true
	events = append(events, forced, Event{Announcement: &Announcement{Key: "k"}})

	log := eventlog.NewPacked(1, packEvent) // each event replaces one of either form
	for _, want := range append(events, events...) {
		reader := log.Read(0)
		log.Append(want)
		if got, _, _ := reader.Poll(); !reflect.DeepEqual(got.Event, want) {
			t.Errorf("got %+v, want %+v", got.Event, want)
		}
	}
}
