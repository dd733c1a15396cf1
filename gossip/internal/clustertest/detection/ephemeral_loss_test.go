package detection

import (
	"testing"
	"time"

	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/gossiptest"
)

func TestUnreachableAfterEphemeralMembersVanish(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 4, nil)
		for range 4 {
			f.Add(true)
		}
		time.Sleep(time.Minute)
		for range 4 {
			f.PowerOff(4)
		}
		time.Sleep(time.Minute)
		f.PowerOff(3)
		unreachable := func() bool { m, _ := f.Nodes[0].View().Member("n4"); return m.Unreachable }
		if _, ok := net.Await(20*time.Second, unreachable); !ok {
			t.Error("n4 was never unreachable")
		}
	})
}
