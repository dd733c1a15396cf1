package detection

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/membership"
)

// A member refutes and then fails. Its refutation reaches n1 only after the verdict.
func TestLateRefutationRevivesOnlyARunningMember(t *testing.T) {
	for _, c := range []struct {
		name  string
		delay time.Duration // from the verdict to the refutation
		runs  bool
	}{
		{"dead, at once", 0, false},
		{"dead, when memberlist has failed it too", 3 * time.Second, false},
		{"running, at once", 0, true},
		{"running, when memberlist has failed it too", 3 * time.Second, true},
	} {
		harness.RunVirtual(t, c.name, func(t *testing.T) {
			nodes := harness.Cluster(t, 4, nil)
			observer, member, network := nodes[0], nodes[3], harness.NetworkOf(t)
			entries := harness.Parts(observer).Memberlist.Members()
			entry := entries[slices.IndexFunc(entries, func(m *memberlist.Node) bool { return m.Name == "n4" })]
			refutation, err := peers.EncodeAlive(entry, 50)
			if err != nil {
				t.Fatal(err)
			}
			network.Partition(network.HostOf(member))
			harness.Eventually(t, func() error { return harness.WantState(observer, "n4", membership.Failed) })
			time.Sleep(c.delay)

			limit := 5 * time.Second
			if c.runs {
				network.Heal()
				limit = harness.ConfigOf(observer).ProbeTimeout
			}
			harness.Arrive(t, observer, refutation)
			_, revived := network.Await(limit, func() bool {
				m, _ := observer.View().Member("n4")
				return m.State != membership.Failed && m.Incarnation >= 50
			})
			if revived != c.runs {
				t.Errorf("revived within %v: %v, want %v", limit, revived, c.runs)
			}
		})
	}
}
