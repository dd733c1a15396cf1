package leadrun

import (
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
)

func TestClockCheck(t *testing.T) {
	type event struct{ sent, received time.Duration } // by the agent's clock and by ours
	for _, c := range []struct {
		name, id string
		local    bool
		events   []event
		want     string // for each event: used, ignored or refused
	}{
		{"the same clock", "ours", false, []event{{10 * s, 10 * s}, {11 * s, 15 * s}, {12 * s, 19 * s}}, "uuu"},
		{"a sandbox replaces the boot ID", "other", true, []event{{10 * s, 10 * s}}, "u"},
		{"a sandbox hides the boot ID", "", true, []event{{10 * s, 10 * s}}, "u"},
		{"another host with the same uptime", "other", false, []event{{10 * s, 10 * s}}, "r"},
		{"the same boot ID, but ahead", "ours", true, []event{{10*s + s/10, 10 * s}}, "r"},
		{"a tunnel to a younger host", "other", true, []event{{10 * s, 90 * s}, {13 * s, 93 * s}}, "ir"},
		{"paused while waiting", "other", true, []event{{10 * s, 20 * s}, {13 * s, 20 * s}, {23 * s, 23 * s}}, "iiu"},
	} {
		k, got := clockCheck{id: "ours", local: c.local}, ""
		for _, e := range c.events {
			switch usable, err := k.check(e.received, httpapi.LeadEvent{Clock: c.id, Until: int64(e.sent + 9*s), LeftMS: 9000}); {
			case err != nil:
				got += "r"
			case usable:
				got += "u"
			default:
				got += "i"
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
