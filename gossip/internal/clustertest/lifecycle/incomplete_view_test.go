//go:build system

package lifecycle

import (
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

func TestNewNodeIsIncompleteWhileItsSeedsDisagree(t *testing.T) {
	testtier.System(t)
	for _, tt := range []struct {
		name    string
		deadFor time.Duration
	}{
		{"a recent failure", 8 * time.Second},
		{"another doubted member answers", time.Minute}, // the stale seed, which the other has as failed
	} {
		for seed := range uint64(6) {
			t.Run(fmt.Sprint(tt.name, "/", seed), func(t *testing.T) {
				gossiptest.Run(t, seed+1, func(t *testing.T, net *gossiptest.Network) {
					f := harness.NewFleet(t, net, 5, nil)
					if err := f.Nodes[4].PostService(gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing}); err != nil {
						t.Fatal(err)
					}
					stale := f.AddSleeper()
					f.PowerOff(5)
					time.Sleep(tt.deadFor)
					newcomer := f.Start("new", "10.0.1.1:7946", false)
					defer newcomer.Close()
					net.Heal()
					for i := range 4 { // only the newcomer hears both versions
						net.Cut(f.Host(i), f.Host(4))
					}
					if _, err := newcomer.Join(t.Context(), []string{harness.FleetSeed, stale.Self().Addr.String()}); err != nil {
						t.Fatal(err)
					}
					if _, ok := net.Await(20*time.Second, func() bool { return !newcomer.Services().Incomplete() }); !ok {
						t.Fatal("the services stay incomplete")
					}
					if m, _ := newcomer.View().Member("n5"); m.State == membership.Alive || m.State == membership.Suspect {
						t.Errorf("the services are complete while the dead n5 is %v", m.State)
					}
				})
			})
		}
	}
}
