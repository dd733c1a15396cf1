package gossip_test

import (
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

func TestReplacedHostYields(t *testing.T) {
	for name, cut := range map[string]int{"alone": 1, "with a neighbor": 2} {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				f := newFleet(t, net, 5, nil)
				f.converge()
				old, next := f.nodes[4], f.start("n5", "10.0.0.9:7946", false)
				f.nodes = append(f.nodes, next)
				net.Partition([]*gossiptest.Host{f.host(4), f.host(3)}[:cut]...)
				time.Sleep(time.Minute)
				if _, err := next.JoinUntil(t.Context(), []string{fleetSeed}, nil); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
				net.Heal()
				select {
				case <-old.Displaced():
				case <-time.After(time.Minute):
					t.Fatal("the replaced host keeps the name")
				}
				f.powerOff(4)
				_, agreed := net.Await(2*time.Minute, func() bool {
					return !slices.ContainsFunc(f.nodes, func(n *gossip.Node) bool {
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
