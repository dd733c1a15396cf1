package lifecycle

import (
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

func TestMajorityIgnoresNewcomersThatCrashed(t *testing.T) {
	testtier.System(t)
	wantMajority := func(t *testing.T, n *gossip.Node, want bool) {
		t.Helper()
		if view := n.View(); view.Majority().MayAct() != want {
			t.Errorf("MayAct is %v with %d of %d members alive", !want, view.Count(membership.Alive), view.Len())
		}
	}
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 4, harness.Settled)
		for range 4 {
			r.Add(false)
			time.Sleep(2 * time.Second)
			r.PowerOff(4)
			time.Sleep(10 * time.Second)
		}
		wantMajority(t, r.All[0], true)
		r.Stop(1)
		r.Run(1)
		time.Sleep(harness.Settled)
		wantMajority(t, r.All[1], true)
		r.Cut(0, 1)
		time.Sleep(harness.Settled)
		wantMajority(t, r.All[0], true) // it wins the tie
		wantMajority(t, r.All[2], false)
	})
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 2, 0)
		r.Cut(0)
		time.Sleep(harness.Settled)
		wantMajority(t, r.All[0], false)
	})
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) { // a tie before any admission
		r := harness.NewRestarts(t, net, 4, 5*time.Second)
		r.Cut(0, 1)
		for _, wait := range []time.Duration{time.Minute, 11 * time.Minute} {
			time.Sleep(wait)
			for i, n := range r.All {
				wantMajority(t, n, i < 2)
			}
		}
	})
}

// force-leave warns unless the node has a majority.
func TestLosingHalfOfAYoungClusterHasNoMajorityAfterARestart(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 4, 3*time.Second)
		r.Cut(2, 3)
		time.Sleep(40 * time.Second)
		r.Stop(2)
		r.Run(2)
		for _, wait := range []time.Duration{40 * time.Second, time.Minute} {
			time.Sleep(wait)
			if view := r.All[2].View(); view.Count(membership.Failed) != 2 || view.Majority().MayAct() {
				t.Errorf("MayAct is %v with %d of 4 members failed", view.Majority().MayAct(), view.Count(membership.Failed))
			}
		}
	})
}

func TestNewNodeIgnoresNewcomersThatCrashedTogether(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, harness.Settled)
		r.Join(0, 4, false)
		time.Sleep(2 * time.Second)
		r.Crash(3, 4, 5, 6)
		time.Sleep(harness.Settled)
		r.Stop(1)
		r.Run(1)
		r.Join(0, 1, false)
		time.Sleep(harness.Settled)
		for _, i := range []int{0, 1, 7} {
			if !r.All[i].View().Majority().MayAct() {
				t.Errorf("n%d has no majority", i+1)
			}
		}
	})
}
