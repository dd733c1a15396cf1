package gossip_test

import (
	"testing"
	"time"

	"heartbeat/simulator/gossiptest"
)

func TestUnreachableAfterEphemeralMembersVanish(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 4, nil)
		for range 4 {
			f.add(true)
		}
		time.Sleep(time.Minute)
		for range 4 {
			f.powerOff(4)
		}
		time.Sleep(time.Minute)
		f.powerOff(3)
		unreachable := func() bool { m, _ := f.nodes[0].View().Member("n4"); return m.Unreachable }
		if _, ok := net.Await(20*time.Second, unreachable); !ok {
			t.Error("n4 was never unreachable")
		}
	})
}
