package links

import (
	"testing"
	"time"

	"heartbeat/gossip/internal/incident"
	"heartbeat/membership"
)

// A peer's record can replace the one that a restart has restored, while the incident keeps the date of the saved list.
func TestIncidentFromBeforeTheStartHasNoAge(t *testing.T) {
	core := coreOf(t)
	core.Step(time.Now(), membership.Record{Name: "n2", State: membership.Failed, Incarnation: 3, Age: time.Minute})
	view := core.View(time.Now())
	for age, want := range map[time.Duration]string{
		99 * time.Second: "began before this node started: n2 has failed",
		0:                "first seen 5s ago: n2 has failed",
	} {
		change := incident.Change{State: incident.Started}
		change.Brief = incident.Brief{
			Message: "n2 has failed", Lost: incident.Group{Size: 1, Names: []string{"n2"}}, Since: time.Now().Add(-age),
		}
		if got := changeText(view, change, 5*time.Second, nil); got != want {
			t.Errorf("the text is %q, want %q", got, want)
		}
	}
}
