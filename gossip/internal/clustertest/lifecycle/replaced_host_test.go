package lifecycle

import (
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

func TestReplacedHostYields(t *testing.T) {
	for name, cut := range map[string]int{"alone": 1, "with a neighbor": 2} {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				f := harness.NewFleet(t, net, 5, nil)
				f.Converge()
				old, next := f.Nodes[4], f.Start("n5", "10.0.0.9:7946", false)
				f.Nodes = append(f.Nodes, next)
				net.Partition([]*gossiptest.Host{f.Host(4), f.Host(3)}[:cut]...)
				time.Sleep(time.Minute)
				if _, err := next.JoinUntil(t.Context(), []string{harness.FleetSeed}, nil); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
				net.Heal()
				select {
				case <-old.Displaced():
				case <-time.After(time.Minute):
					t.Fatal("the replaced host keeps the name")
				}
				f.PowerOff(4)
				_, agreed := net.Await(2*time.Minute, func() bool {
					return !slices.ContainsFunc(f.Nodes, func(n *gossip.Node) bool {
						m, _ := n.View().Member("n5")
						return m.Addr != next.Self().Addr || n.View().Count(membership.Alive) != 5
					})
				})
				if refusal := next.Info().Refusal; !agreed || refusal != "" {
					t.Errorf("all list the replacement: %v; its refusal: %q", agreed, refusal)
				}
			})
		})
	}
}
