package overview

import (
	"strings"
	"testing"

	"heartbeat/simulator/oracle"
)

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

func TestMedianOfRuns(t *testing.T) {
	for want, runs := range map[oracle.Number][]oracle.Number{5: {5}, 6: {7, 5}, 7: {9, 5, 7}} {
		if got := (&timeSum{medians: runs}).times().Median; got != want {
			t.Errorf("the median of %v is %v, want %v", runs, got, want)
		}
	}
}
