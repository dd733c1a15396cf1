package simulator

import (
	"regexp"
	"strings"
	"testing"

	"heartbeat/simulator/oracle"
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

func TestLeadersHaveBoundedRows(t *testing.T) {
	terms := map[string][][2]oracle.Number{}
	for i, node := range strings.Fields("n9 n8 n7 n6 n5 n4 n3") {
		terms[node] = [][2]oracle.Number{{oracle.Number(i), oracle.Number(i + 1)}}
	}
	var labels []string
	lanes := leadersOf([]oracle.Led{{Lead: "a"}, {Lead: "b", Terms: terms}})
	for _, l := range lanes {
		labels = append(labels, l.Label)
	}
	const want = "nobody leads a, n9 leads b, n8 leads b, n7 leads b, n6 leads b, other leaders"
	if got := strings.Join(labels, ", "); got != want || lanes[maxGroups-1].Spans[0] != [2]oracle.Number{4, 7} {
		t.Errorf("got %v, want %s", lanes, want)
	}
}
