package detection

import (
	"fmt"
	"net"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
)

// quietPair returns two nodes that neither gossip nor exchange state by themselves, so messages travel only with the
// pings of the test. flush pings until the first node has sent everything that it had queued.
func quietPair(t *testing.T) (a, b *gossip.Node, flush func()) {
	nodes := harness.Cluster(t, 2, func(c *gossip.Config) {
		c.ProbeInterval, c.ProbeTimeout, c.GossipInterval = time.Hour, 30*time.Second, time.Hour
		c.SyncDigest, c.SyncInterval, c.HealInterval = false, 0, 0
	})
	a, b = nodes[0], nodes[1]
	return a, b, func() {
		for range 10 * harness.ConfigOf(a).RetransmitMult {
			if _, err := harness.Parts(b).Memberlist.Ping(harness.Name(a), net.UDPAddrFromAddrPort(harness.Detector(a).Address())); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func wantIncarnationAbove(n *gossip.Node, name string, old uint32) error {
	if m, _ := n.View().Member(name); m.Incarnation <= old {
		return fmt.Errorf("%s has %s at incarnation %d", harness.Name(n), name, m.Incarnation)
	}
	return nil
}

// A member that returns from an outage pings many times before it is known again. The acks must not use up the
// transmissions of a refutation.
func TestRefutationSurvivesAcksToAStranger(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		a, b, flush := quietPair(t)
		flush()
		const accused = 100
		harness.Parts(a).Tap.TellEngine(suspectAt(t, harness.Name(a), harness.Name(b), accused))
		harness.Eventually(t, func() error {
			harness.Arrive(t, a, wire.EncodePing(1, "stranger"))
			return wantIncarnationAbove(b, harness.Name(a), accused)
		})
	})
}

func TestQueuedGossipIsNotOverwritten(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		a, b, flush := quietPair(t)
		apply := func(message []byte, members int) {
			harness.Arrive(t, a, message)
			harness.Eventually(t, func() error {
				if got := harness.Parts(a).Memberlist.NumMembers(); got != members {
					return fmt.Errorf("memberlist has %d members, want %d", got, members)
				}
				return nil
			})
		}
		apply(harness.AliveAt(t, "s", 1), 3)
		flush()
		apply(deadAt(t, "s", "s", 1), 2)
		apply(harness.AliveAt(t, "s", 2), 3) // replaces the only message, which restarts the IDs of an unprotected queue
		apply(harness.AliveAt(t, "t", 1), 4)
		apply(harness.AliveAt(t, "u", 1), 5) // would get the same ID
		flush()
		harness.Eventually(t, func() error { return wantIncarnationAbove(b, "s", 1) })
	})
}
