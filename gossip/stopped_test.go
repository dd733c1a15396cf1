package gossip_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/sessions"
	"heartbeat/simulator/gossiptest"
)

// No running agent has watched the instance since its own agent stopped, so only the saved state can vouch for it.
func TestInstanceOfALongStoppedAgentSurvivesARestartOfTheOthers(t *testing.T) {
	for downtime, want := range map[time.Duration]bool{5 * time.Second: true, 10 * time.Minute: false} {
		t.Run(fmt.Sprint("after ", downtime), func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := newRestarts(t, net, 3, time.Minute)
				defer r.stopBesideAnInstance(2)()
				r.stop(0, 1)
				time.Sleep(downtime)
				r.run(0, 1)
				for _, n := range r.all[:2] {
					r.wantServing(n, want)
				}
			})
		})
	}
}

func TestSoleStayerKeepsListingAStoppedAgentsInstance(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 2, time.Minute)
		defer r.stopBesideAnInstance(1)()
		r.stop(0)
		r.run(0)
		r.wantServing(r.all[0], true)
	})
}

func TestRestartedNodeReleasesOnceNobodyIsMissing(t *testing.T) {
	for _, forced := range []bool{false, true} {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			r, store := newRestarts(t, net, 2, time.Minute), filepath.Join(t.TempDir(), "sessions.db")
			open := func() {
				if err := r.all[0].OpenSessionStore(store); err != nil {
					t.Fatal(err)
				}
			}
			open()
			if _, err := r.all[1].OpenSession(gossip.Session{ID: "a", TTL: time.Hour}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			if forced {
				r.cut(1)
			} else {
				r.stop(1)
			}
			r.stop(0)
			r.run(0)
			open()
			released := func() bool { return r.all[0].Component(sessions.Name).(*sessions.Manager).Stats().Pending == 1 }
			if forced {
				if _, early := net.Await(2*time.Minute, released); early {
					t.Fatal("n1 has released the session of a member that may be running")
				}
				if err := r.all[0].ForceLeave(t.Context(), "n2", false); err != nil {
					t.Fatal(err)
				}
			}
			if _, ok := net.Await(2*time.Minute, released); !ok {
				t.Errorf("n1 does not release the session; force-leave: %v", forced)
			}
		})
	}
}

// stopBesideAnInstance stops an agent whose instance of web keeps accepting connections.
func (r *restarts) stopBesideAnInstance(i int) (closeInstance func() error) {
	if err := r.all[i].PostService(gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing}); err != nil {
		r.t.Fatal(err)
	}
	time.Sleep(time.Second)
	r.stop(i)
	web, err := r.net.Host(hostAddr(i)).Listen(80)
	if err != nil {
		r.t.Fatal(err)
	}
	go func() {
		for conn, err := web.Accept(); err == nil; conn, err = web.Accept() {
			conn.Close()
		}
	}()
	time.Sleep(5 * time.Minute)
	return web.Close
}

// wantServing checks the node's first complete answer.
func (r *restarts) wantServing(n *gossip.Node, want bool) {
	r.t.Helper()
	if _, ok := r.net.Await(time.Minute, func() bool { return !n.Services().Incomplete() }); !ok {
		r.t.Fatal("the services stay incomplete")
	}
	if serves := slices.ContainsFunc(n.Services().Of("web"), func(i gossip.Instance) bool { return i.Serving }); serves != want {
		r.t.Errorf("%s lists the stopped agent's instance: %v", n.Self().Name, serves)
	}
}
