//go:build system

package netns

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine/live"
	"heartbeat/simulator/internal/wait"
	"heartbeat/simulator/testtier"
)

// Five topologies in which one relay connects each pair. No agent fails a member, each names a relay for exactly the
// members that it cannot reach, and status gets a report from everybody.
func TestPartialPartitionsOnRealAgents(t *testing.T) {
	testtier.System(t)
	all := newClusters(t)
	defer all.running.Wait()
	for name, c := range map[string]struct {
		nodes int
		fault string
		cuts  []string
	}{
		"one link":         {5, "reject", []string{"n1 n2"}},
		"bridge":           {5, "cut", []string{"n1 n4", "n1 n5", "n2 n4", "n2 n5"}},
		"ring":             {5, "cut", []string{"n1 n3", "n1 n4", "n2 n4", "n2 n5", "n3 n5"}},
		"three of five":    {6, "reject", []string{"n1 n2", "n1 n3", "n1 n4"}},
		"only through one": {6, "cut", []string{"n2 n6", "n3 n6", "n4 n6", "n5 n6"}},
	} {
		all.start(name, func(t *testing.T) {
			var steps []string
			for _, cut := range c.cuts {
				from, to, _ := strings.Cut(cut, " ")
				steps = append(steps, fmt.Sprintf("{at: 0s, for: 4m, link: {from: %s, to: %s, both: true, %s: true}}", from, to, c.fault))
			}
			sc := parse(t, fmt.Sprintf("cluster: {nodes: %d, warmup: 0s, join: {within: 100ms}}\nduration: 5m\ntimeline: [%s]",
				c.nodes, strings.Join(steps, ", ")))
			plan, err := sc.Resolve(1)
			if err != nil {
				t.Fatal(err)
			}
			cluster := playInBackground(t, all.engine, sc, plan)
			// A verdict on a silent host takes about 6 s, so the views are watched for at least twice as long.
			for began := time.Now(); ; _ = wait.Sleep(t.Context(), 250*time.Millisecond) {
				relayed := relayedPairs(t, cluster, c.nodes)
				complete := len(relayed) == 2*len(c.cuts) && slices.Equal(slices.Compact(slices.Clone(relayed)), c.cuts)
				if complete && time.Since(began) > 12*time.Second {
					break
				}
				if time.Since(began) > 2*time.Minute {
					t.Fatalf("the agents name relays for %q, want both ends of %q", relayed, c.cuts)
				}
			}
			status, err := cluster.API(c.nodes - 1).Status(t.Context())
			if err != nil || status.Reporting != c.nodes {
				t.Errorf("status: %+v, %v", status, err)
			}
		})
	}
}

// relayedPairs lists the links for which an agent names a relay, sorted. It ends the test if an agent lists a failure.
func relayedPairs(t *testing.T, cluster live.Cluster, nodes int) (pairs []string) {
	for i := range nodes {
		view, err := cluster.API(i).Members(t.Context(), httpapi.Filter{})
		if err != nil {
			t.Fatal(err)
		}
		self := fmt.Sprint("n", i+1)
		for _, m := range view.Members {
			if m.State == "failed" {
				t.Fatalf("%s lists %s as failed", self, m.Name)
			}
			if m.Via != "" {
				pairs = append(pairs, min(self, m.Name)+" "+max(self, m.Name))
			}
		}
	}
	slices.Sort(pairs)
	return pairs
}
