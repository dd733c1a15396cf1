package gossip_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/gossiptest"
)

// No running agent has watched the instance since its own agent stopped, so only the saved state can vouch for it.
func TestInstanceOfALongStoppedAgentSurvivesARestartOfTheOthers(t *testing.T) {
	for downtime, want := range map[time.Duration]bool{5 * time.Second: true, 10 * time.Minute: false} {
		t.Run(fmt.Sprint("after ", downtime), func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := newRestarts(t, net, 3, time.Minute)
				if err := r.all[2].PostService(gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
				r.stop(2)
				web, err := net.Host(hostAddr(2)).Listen(80)
				if err != nil {
					t.Fatal(err)
				}
				defer web.Close()
				go func() {
					for conn, err := web.Accept(); err == nil; conn, err = web.Accept() {
						conn.Close()
					}
				}()
				time.Sleep(5 * time.Minute)
				r.stop(0, 1)
				time.Sleep(downtime)
				r.run(0, 1)
				for _, n := range r.all[:2] {
					if _, ok := net.Await(time.Minute, func() bool { return !n.Services().Incomplete() }); !ok {
						t.Fatal("the services stay incomplete")
					}
					serves := slices.ContainsFunc(n.Services().Of("web"), func(i gossip.Instance) bool { return i.Serving })
					if serves != want {
						t.Errorf("in the first complete answer of %s, n3 serves: %v", n.Self().Name, serves)
					}
				}
			})
		})
	}
}
