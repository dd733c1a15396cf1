package capabilities

import (
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/gossiptest"
)

// n4 misses the drain of n3, whose agent stops. The only nodes that know of the drain restart together.
func TestDrainOutlivesItsWitnesses(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 4, time.Minute)
		post := func(state gossip.ServiceState) {
			// The tag shows which post a node has, because the instance of a stopped agent is listed as lost.
			web := gossip.Service{Name: "web", Port: 80, State: state, Tags: map[string]string{"posted": state.String()}}
			if err := r.All[2].PostService(web); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * time.Second)
		}
		post(gossip.ServicePassing)
		r.Cut(3)
		post(gossip.ServiceDraining)
		r.Stop(2)
		for range 2 { // the restored drain is saved again
			time.Sleep(90 * time.Second)
			r.Stop(0, 1)
			r.Run(0, 1)
		}
		time.Sleep(5 * time.Second)
		net.Heal()
		time.Sleep(time.Minute)
		for _, i := range []int{0, 1, 3} {
			if web := r.All[i].Services().Of("web"); len(web) != 1 || web[0].Serving || web[0].Tags["posted"] != "draining" {
				t.Errorf("n%d lists %+v, want the drained instance", i+1, web)
			}
		}
	})
}

// n4 misses that n3 deregisters its only instance, so no listed instance shows that n3's state is worth saving.
func TestDeregistrationOutlivesItsWitnesses(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 4, time.Minute)
		if err := r.All[2].PostService(gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		r.Cut(3)
		if err := r.All[2].ClearService("web"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		r.Crash(2) // a node that has missed a leave would drop its copy by itself
		for range 2 {
			time.Sleep(150 * time.Second)
			r.Stop(0, 1)
			r.Run(0, 1)
		}
		time.Sleep(5 * time.Second)
		net.Heal()
		time.Sleep(time.Minute)
		for _, i := range []int{0, 1, 3} {
			if web := r.All[i].Services().Of("web"); len(web) != 0 {
				t.Errorf("n%d lists %+v", i+1, web)
			}
		}
	})
}
