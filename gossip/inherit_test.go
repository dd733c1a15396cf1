package gossip_test

import (
	"testing"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

func TestRestartedNodesKnowTheMajority(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 5, nil)
		time.Sleep(time.Minute)
		f.powerOff(4)
		f.powerOff(3)
		f.started = 3
		f.add(false)
		f.add(false)
		time.Sleep(10 * time.Second)
		net.Partition(f.host(3), f.host(4))
		time.Sleep(time.Minute)
		for i, n := range f.nodes {
			if got := n.View().Condition(); (got == membership.Minority) != (i >= 3) {
				t.Errorf("%s is %v", n.Self().Name, got)
			}
		}
	})
}

func TestMinorityOfAYoungClusterSaysSo(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 5, nil)
		f.converge()
		net.Partition(f.host(0), f.host(1))
		for _, pause := range []time.Duration{20 * time.Second, time.Minute} {
			time.Sleep(pause)
			for i, n := range f.nodes {
				if got := n.View().Condition(); (got == membership.Minority) != (i < 2) {
					t.Errorf("%s is %v", n.Self().Name, got)
				}
			}
		}
	})
}

func TestNewcomerLearnsOfItsSeedsSuspects(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 4, nil)
		time.Sleep(10 * time.Second)
		f.powerOff(3)
		f.awaitState(10*time.Second, "n4", membership.Suspect)
		f.add(false)
		if m, known := f.nodes[3].View().Member("n4"); !known || m.State == membership.Alive {
			t.Errorf("the newcomer has n4 as %v", m.State)
		}
		f.awaitState(30*time.Second, "n4", membership.Failed)
	})
}
