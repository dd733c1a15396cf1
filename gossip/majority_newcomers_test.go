package gossip_test

import (
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

func TestMajorityIgnoresNewcomersThatCrashed(t *testing.T) {
	wantMajority := func(t *testing.T, n *gossip.Node, want bool) {
		t.Helper()
		if view := n.View(); view.Majority().MayAct() != want {
			t.Errorf("MayAct is %v with %d of %d members alive", !want, view.Count(membership.Alive), view.Len())
		}
	}
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 4, settled)
		for range 4 {
			r.add(false)
			time.Sleep(2 * time.Second)
			r.powerOff(4)
			time.Sleep(10 * time.Second)
		}
		wantMajority(t, r.all[0], true)
		r.stop(1)
		r.run(1)
		time.Sleep(settled)
		wantMajority(t, r.all[1], true)
		r.cut(0, 1)
		time.Sleep(settled)
		wantMajority(t, r.all[0], true) // it wins the tie
		wantMajority(t, r.all[2], false)
	})
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 2, 0)
		r.cut(0)
		time.Sleep(settled)
		wantMajority(t, r.all[0], false)
	})
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) { // a tie before any admission
		r := newRestarts(t, net, 4, 5*time.Second)
		r.cut(0, 1)
		for _, wait := range []time.Duration{time.Minute, 11 * time.Minute} {
			time.Sleep(wait)
			for i, n := range r.all {
				wantMajority(t, n, i < 2)
			}
		}
	})
}

// force-leave warns unless the node has a majority.
func TestLosingHalfOfAYoungClusterHasNoMajorityAfterARestart(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 4, 3*time.Second)
		r.cut(2, 3)
		time.Sleep(40 * time.Second)
		r.stop(2)
		r.run(2)
		for _, wait := range []time.Duration{40 * time.Second, time.Minute} {
			time.Sleep(wait)
			if view := r.all[2].View(); view.Count(membership.Failed) != 2 || view.Majority().MayAct() {
				t.Errorf("MayAct is %v with %d of 4 members failed", view.Majority().MayAct(), view.Count(membership.Failed))
			}
		}
	})
}

func TestNewNodeIgnoresNewcomersThatCrashedTogether(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 3, settled)
		r.join(0, 4, false)
		time.Sleep(2 * time.Second)
		r.crash(3, 4, 5, 6)
		time.Sleep(settled)
		r.stop(1)
		r.run(1)
		r.join(0, 1, false)
		time.Sleep(settled)
		for _, i := range []int{0, 1, 7} {
			if !r.all[i].View().Majority().MayAct() {
				t.Errorf("n%d has no majority", i+1)
			}
		}
	})
}
