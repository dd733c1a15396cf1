package gossip_test

import (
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
