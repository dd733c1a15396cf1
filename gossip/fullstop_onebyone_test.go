package gossip_test

import (
	"testing"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

// n1 stops first, and so takes all others for stayers. Only n3 has saved the leave of n2, whose host stays down.
func TestFirstToStopLearnsOfLaterLeaves(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 3, settled)
		r.stop(0, 1, 2)
		r.run(0, 2)
		r.awaitDeciding(10*time.Second, 0, 2)
	})
}

// The leaves are shared early, but a member that was still running keeps its time to return.
func TestLastToStopKeepsItsTimeToReturn(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 4, settled)
		r.stop(0, 1, 2, 3)
		r.run(0, 2)
		time.Sleep(15 * time.Second)
		for _, i := range []int{0, 2} {
			view := r.all[i].View()
			if m, _ := view.Member("n2"); m.State != membership.Left {
				t.Errorf("n%d lists n2 as %v, want left", i+1, m.State)
			}
			if m, _ := view.Member("n4"); m.State == membership.Failed {
				t.Errorf("n%d lists n4 as failed after 15 s", i+1)
			}
		}
	})
}
