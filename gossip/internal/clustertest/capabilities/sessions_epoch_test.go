package capabilities

import (
	"path/filepath"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/gossiptest"
)

// giveSessionStore lets a node acknowledge opens while it is cut off.
func giveSessionStore(t *testing.T, n *gossip.Node) {
	t.Helper()
	if err := n.OpenSessionStore(filepath.Join(t.TempDir(), "sessions.db")); err != nil {
		t.Fatal(err)
	}
}

func TestClientThatReturnsAcrossAPartitionGetsTheHighestEpoch(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 3, nil)
		f.Converge()
		giveSessionStore(t, f.Nodes[2])
		net.Partition(f.Host(2))
		var last uint64
		for _, i := range []int{0, 2, 0} {
			time.Sleep(10 * time.Second)
			s, err := f.Nodes[i].OpenSession(gossip.Session{ID: "a", TTL: time.Hour})
			if err != nil || s.Epoch <= last {
				t.Fatalf("n%d opened epoch %d after %d: %v", i+1, s.Epoch, last, err)
			}
			last = s.Epoch
		}
	})
}

// n1 has no sign of the visit in any of these cases.
func TestReturningClientGetsTheHighestEpoch(t *testing.T) {
	for name, elsewhere := range map[string]func(*harness.Restarts) *gossip.Node{
		"before any suspicion": func(r *harness.Restarts) *gossip.Node {
			r.Cut(2)
			return r.All[2]
		},
		"restarted beyond a partition": func(r *harness.Restarts) *gossip.Node {
			r.Stop(2)
			r.Cut(2)
			r.Run(2)
			return r.All[2]
		},
		"pruned": func(r *harness.Restarts) *gossip.Node {
			r.Cut(2)
			time.Sleep(20 * time.Second)
			if err := r.All[0].ForceLeave(r.T.Context(), "n3", true); err != nil {
				r.T.Fatal(err)
			}
			time.Sleep(10 * time.Second)
			return r.All[2]
		},
		"not joined": func(r *harness.Restarts) *gossip.Node {
			n := r.StartWith(r.Config("n4", harness.HostAddr(3), false))
			r.Nodes = append(r.Nodes, n)
			return n
		},
	} {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestarts(t, net, 3, time.Second)
				var last uint64
				visited := elsewhere(r)
				giveSessionStore(t, visited)
				for _, n := range []*gossip.Node{r.All[0], visited, r.All[0]} {
					time.Sleep(10 * time.Millisecond)
					s, err := n.OpenSession(gossip.Session{ID: "a", TTL: time.Hour})
					if err != nil || s.Epoch <= last {
						t.Fatalf("%s opened epoch %d after %d: %v", s.Node, s.Epoch, last, err)
					}
					last = s.Epoch
				}
				time.Sleep(20 * time.Second)
				if renewal, err := r.All[0].RenewSessions([]string{"a"}, nil); err != nil || renewal.Unknown != nil {
					t.Errorf("the keepalive lists %v as unknown: %v", renewal.Unknown, err)
				}
			})
		})
	}
}
