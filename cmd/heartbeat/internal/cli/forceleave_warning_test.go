package cli

import (
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

func TestForceLeaveWarnsOnlyWithoutAMajority(t *testing.T) {
	view := httpapi.Members{Node: "n1", Condition: "connected", Members: []httpapi.Member{
		{Name: "n1", State: "alive"}, {Name: "n2", State: "alive"}, {Name: "n3", State: "failed"}, {Name: "n4", State: "failed"},
	}}
	for _, majority := range []bool{true, false} {
		address := fakeAgent{
			"GET /v1/members":      view,
			"GET /v1/info":         httpapi.Info{Name: "n1", Condition: "connected", Majority: majority},
			"POST /v1/force-leave": httpapi.ForceLeaveAnswer{Name: "n4"},
		}.start(t)
		for _, line := range []string{"force-leave n4", "force-leave --state failed"} {
			r := heartbeat(t, line+" --address "+address)
			if warned := strings.Contains(r.stderr, "does not reach a majority"); r.code != 0 || warned == majority {
				t.Errorf("%s with majority=%v: exit code %d, %q", line, majority, r.code, r.stderr)
			}
		}
	}
}
