package cli

import (
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

func TestForceLeaveAcceptsOnlyNamesWithoutAMajority(t *testing.T) {
	view := httpapi.Members{Node: "n1", Condition: "connected", Members: []httpapi.Member{
		{Name: "n1", State: "alive"}, {Name: "n2", State: "alive"}, {Name: "n3", State: "failed"}, {Name: "n4", State: "failed"},
	}}
	for _, majority := range []bool{true, false} {
		address := fakeAgent{
			"GET /v1/members":      view,
			"GET /v1/info":         httpapi.Info{Name: "n1", Condition: "connected", Majority: majority},
			"POST /v1/force-leave": httpapi.ForceLeaveAnswer{Name: "n4"},
		}.start(t)
		for args, selects := range map[string]bool{
			"n4": false, "n3 n4": false, "n4 --state failed": false, "--state failed --dry-run": false,
			"--state failed": true, "--older-than 0s": true, "n3 n?": true, "--prune *": true,
		} {
			r := heartbeat(t, "force-leave "+args+" --address "+address)
			warned, refused := strings.Contains(r.stderr, "does not reach a majority"), r.code != 0
			if warned == majority || refused != (selects && !majority) {
				t.Errorf("%s with majority=%v: exit code %d, %q", args, majority, r.code, r.stderr)
			}
		}
	}
}
