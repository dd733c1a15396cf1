package simulator

import (
	"regexp"
	"strings"
	"testing"

	screens "heartbeat/simulator/report"
)

// Without the leader's row, a run that kills the other candidate looks like a failover without a gap.
func TestTimelineShowsTheLeader(t *testing.T) {
	e := parse(t, `version: 1
name: a
cluster: {nodes: 3, leads: {voters: n1, candidates: {db: [n2]}}}
network: {latency: 1ms}
duration: 20s
timeline: [{at: 10s, kill: n2}]`)
	res, err := Run(t.Context(), e, Options{T: t})
	if err != nil {
		t.Fatal(err)
	}
	var screen strings.Builder
	if err := screens.Terminal(&screen, res, screens.Options{}); err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`(?m)^n2 leads db +·*=+·+$`).MatchString(screen.String()) {
		t.Errorf("no row shows that n2 led until it was killed:\n%s", &screen)
	}
}
