package capabilities

import (
	"testing"
	"time"

	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/links"
)

// The tests of a healthy link take about 100 ms, and a survey repeats its request after 300 ms.
func TestLinkProbeEndsWithItsTests(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		monitor := nodes[0].Component(links.Name).(*links.Monitor)
		began := time.Now()
		members, _, err := monitor.Diagnose(t.Context(), true)
		if took := time.Since(began); err != nil || len(members) != 3 || took >= 300*time.Millisecond {
			t.Errorf("Diagnose returned %v, %v after %v", members, err, took)
		}
		time.Sleep(time.Second)
		for _, n := range nodes {
			if _, totals := n.Component(links.Name).(*links.Monitor).Own(); totals.Tests != 2 {
				t.Errorf("%s ran %d tests, want one for each peer", harness.Name(n), totals.Tests)
			}
		}
	})
}
