package gossip_test

import (
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/gossiptest"
)

func TestClientThatReturnsAcrossAPartitionGetsTheHighestEpoch(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 3, nil)
		f.converge()
		net.Partition(f.host(2))
		var last uint64
		for _, i := range []int{0, 2, 0} {
			time.Sleep(10 * time.Second)
			s, err := f.nodes[i].OpenSession(gossip.Session{ID: "a", TTL: time.Hour})
			if err != nil || s.Epoch <= last {
				t.Fatalf("n%d opened epoch %d after %d: %v", i+1, s.Epoch, last, err)
			}
			last = s.Epoch
		}
	})
}

func TestClientThatReturnsBeforeAnySuspicionIsReopened(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 3, nil)
		f.converge()
		open := func(node int, id string) uint64 {
			time.Sleep(10 * time.Millisecond)
			s, err := f.nodes[node].OpenSession(gossip.Session{ID: id, TTL: time.Hour})
			if err != nil {
				t.Fatal(err)
			}
			return s.Epoch
		}
		wantReopen := func(want ...string) {
			t.Helper()
			time.Sleep(20 * time.Second)
			got, err := f.nodes[0].RenewSessions([]string{"moves", "stays"}, nil)
			if err != nil || got.Unknown != nil || !slices.Equal(got.Reopen, want) {
				t.Fatalf("the keepalive gave %+v and %v; want only %v to need a new epoch", got, err, want)
			}
			if got, err := f.nodes[0].KeepAliveSessions([]string{"moves", "stays"}, nil); !slices.Equal(got, want) {
				t.Fatalf("KeepAliveSessions gave %v and %v, want %v", got, err, want)
			}
		}
		open(0, "moves")
		open(0, "stays")
		open(0, "stays")
		wantReopen()
		net.Partition(f.host(2))
		away := open(2, "moves")
		open(0, "moves")
		wantReopen("moves")
		if back := open(0, "moves"); back <= away {
			t.Errorf("the epoch is %d after %d", back, away)
		}
		wantReopen()
	})
}
