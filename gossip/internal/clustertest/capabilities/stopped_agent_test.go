package capabilities

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/sessions"
	"heartbeat/simulator/gossiptest"
)

// No running agent has watched the instance since its own agent stopped, so only the saved state can vouch for it.
func TestInstanceOfALongStoppedAgentSurvivesARestartOfTheOthers(t *testing.T) {
	for downtime, want := range map[time.Duration]bool{5 * time.Second: true, 10 * time.Minute: false} {
		t.Run(fmt.Sprint("after ", downtime), func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestarts(t, net, 3, time.Minute)
				defer r.StopBesideAnInstance(2)()
				r.Stop(0, 1)
				time.Sleep(downtime)
				r.Run(0, 1)
				for _, n := range r.All[:2] {
					r.WantServing(n, want)
				}
			})
		})
	}
}

func TestSoleStayerKeepsListingAStoppedAgentsInstance(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 2, time.Minute)
		defer r.StopBesideAnInstance(1)()
		r.Stop(0)
		r.Run(0)
		r.WantServing(r.All[0], true)
	})
}

func TestRestartedNodeReleasesOnceNobodyIsMissing(t *testing.T) {
	for _, forced := range []bool{false, true} {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			r, store := harness.NewRestarts(t, net, 2, time.Minute), filepath.Join(t.TempDir(), "sessions.db")
			open := func() {
				if err := r.All[0].OpenSessionStore(store); err != nil {
					t.Fatal(err)
				}
			}
			open()
			if _, err := r.All[1].OpenSession(gossip.Session{ID: "a", TTL: time.Hour}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			if forced {
				r.Cut(1)
			} else {
				r.Stop(1)
			}
			r.Stop(0)
			r.Run(0)
			open()
			released := func() bool { return r.All[0].Component(sessions.Name).(*sessions.Manager).Stats().Pending == 1 }
			if forced {
				if _, early := net.Await(2*time.Minute, released); early {
					t.Fatal("n1 has released the session of a member that may be running")
				}
				if err := r.All[0].ForceLeave(t.Context(), "n2", false); err != nil {
					t.Fatal(err)
				}
			}
			if _, ok := net.Await(2*time.Minute, released); !ok {
				t.Errorf("n1 does not release the session; force-leave: %v", forced)
			}
		})
	}
}
