package gossip_test

import (
	"testing"
	"time"

	"heartbeat/simulator/gossiptest"
)

// Only n3 has heard n2 leave, and too long before its own stop to count that as a joint one.
func TestAgentsThatStoppedOneByOneSoonHaveAMajority(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 3, settled)
		for host := range 3 {
			r.stop(host)
			time.Sleep(3 * time.Second)
		}
		r.run(0, 2)
		r.awaitDeciding(10*time.Second, 0, 2)
	})
}
