package cli

import (
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

// What is said of a pruned member is what the next list shows: the engine may hold
// on to it for some seconds.
func TestPrunedIsSaidWhenItIsSo(t *testing.T) {
	agent := sampleAgent()
	agent["POST /v1/force-leave"] = httpapi.ForceLeaveAnswer{Name: "n4", Pruned: true}
	address := agent.start(t)
	for line, want := range map[string]string{
		"force-leave n4":         "n4 is marked as left\n",
		"force-leave --prune n4": "n4 is marked as left, and will be removed from the member list within seconds\n",
		"force-leave --prune n9": "n9 was removed from the member list\n",
	} {
		if r := heartbeat(t, line+" --address "+address); r.code != 0 || !strings.HasSuffix(r.stdout, want) {
			t.Errorf("%s: exit code %d, %q, want %q", line, r.code, r.stdout, want)
		}
	}
}
