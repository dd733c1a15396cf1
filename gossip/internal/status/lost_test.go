package status

import (
	"testing"

	"heartbeat/gossip/internal/base/cause"
	"heartbeat/gossip/internal/incident"
)

func TestGroupRowDatesOnlyVerdicts(t *testing.T) {
	failed := func(age string) Finding { return Finding{Args: map[string]string{"failed_for": age}} }
	notSeen := Finding{Args: map[string]string{"evidence": string(cause.NotSeen), "failed_for": "1m"}}
	group := incident.Incident{Lost: []string{"n3", "n4"}, Evidence: cause.Refused, Message: "2 members have failed"}
	for want, findings := range map[string][]Finding{
		"2 members were declared failed 9s ago: n3, n4; their hosts refused packets":        {failed("9.1s"), failed("9.8s")},
		"2 members were declared failed 2s to 27s ago: n3, n4; their hosts refused packets": {failed("27s"), failed("2s")},
		"2 members have not been seen since this node started: n3, n4":                      {notSeen, notSeen},
		"2 members have failed": {notSeen, failed("2s")},
	} {
		if got := groupRow(group, findings); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
