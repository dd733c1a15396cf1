package links

import (
	"testing"
	"time"

	"heartbeat/gossip/internal/incident"
	"heartbeat/membership"
)

func TestEndOfALinkFaultNamesWhatEnded(t *testing.T) {
	between := func(kind, from, to string) incident.Brief {
		group := func(name string) incident.Group { return incident.Group{Label: name, Size: 1, Names: []string{name}} }
		return incident.Brief{Kind: kind, From: group(from), To: group(to)}
	}
	blocked := between(incident.UDPBlocked, "a", "b")
	for _, c := range []struct {
		ended, present incident.Brief
		want           string
	}{
		{blocked, between(incident.Lossy, "a", "b"), "the blocking of UDP between a and b is no longer seen after 60s"},
		{blocked, between(incident.Broken, "b", "c"), "the blocking of UDP between a and b is no longer seen after 60s"},
		{blocked, between(incident.Broken, "b", "a"),
			"the blocking of UDP between a and b is no longer tracked after 60s: another incident covers some of these links"},
		{between(incident.Broken, "a", "gone"), blocked,
			"the cut between a and gone is no longer tracked after 60s: not all of these members are listed as alive"},
	} {
		change := incident.Change{State: incident.Ended,
			Brief: c.ended}
		if got := changeText(viewOf(t, "a", "b", "c"), change, time.Minute, []incident.Brief{c.present}); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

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
