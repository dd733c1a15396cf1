package gossip_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

func TestPendingTagUpdateDoesNotDelayALeave(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 3, func(c *gossip.Config) { c.GossipInterval, c.ProbeInterval = time.Minute, time.Hour })
		updated := make(chan error)
		go func() {
			_, err := f.nodes[0].UpdateTags(t.Context(), map[string]string{"a": "b"}, nil)
			updated <- err
		}()
		synctest.Wait()
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_ = f.nodes[0].Leave(ctx) // nothing is gossiped in time
		if err := <-updated; !errors.Is(err, gossip.ErrLeft) || time.Since(began) > time.Second {
			t.Errorf("both ended after %v, and the update with %v; want 1s and ErrLeft", time.Since(began), err)
		}
	})
}

// With the default retransmissions, gossip alone misses a member in about one of a hundred such leaves.
func TestLeaveReachesEveryMemberOfASmallCluster(t *testing.T) {
	for seed := range uint64(10) {
		gossiptest.Run(t, seed, func(t *testing.T, net *gossiptest.Network) {
			f := newFleet(t, net, 9, func(c *gossip.Config) { c.RetransmitMult = 2 })
			time.Sleep(time.Minute)
			if err := f.nodes[0].Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(500 * time.Millisecond)
			for _, n := range f.nodes {
				if m, _ := n.View().Member("n1"); m.State != membership.Left {
					t.Errorf("%s lists n1 as %v", n.View().Self().Name, m.State)
				}
			}
		})
	}
}
