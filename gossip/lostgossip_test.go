package gossip

import (
	"fmt"
	"net"
	"testing"
	"time"

	"heartbeat/gossip/wire"
)

// quietPair returns two nodes that neither gossip nor exchange state by themselves, so messages travel only with the
// pings of the test. flush pings until the first node has sent everything that it had queued.
func quietPair(t *testing.T) (a, b *Node, flush func()) {
	nodes := cluster(t, 2, func(c *Config) {
		c.ProbeInterval, c.ProbeTimeout, c.GossipInterval = time.Hour, 30*time.Second, time.Hour
		c.SyncDigest, c.SyncInterval, c.HealInterval = false, 0, 0
	})
	a, b = nodes[0], nodes[1]
	return a, b, func() {
		for range 10 * a.cfg.RetransmitMult {
			if _, err := b.parts().Memberlist.Ping(a.cfg.Name, net.UDPAddrFromAddrPort(a.detector.Address())); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func wantIncarnationAbove(n *Node, name string, old uint32) error {
	if m, _ := n.View().Member(name); m.Incarnation <= old {
		return fmt.Errorf("%s has %s at incarnation %d", n.cfg.Name, name, m.Incarnation)
	}
	return nil
}

// A member that returns from an outage pings many times before it is known again. The acks must not use up the
// transmissions of a refutation.
func TestRefutationSurvivesAcksToAStranger(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a, b, flush := quietPair(t)
		flush()
		const accused = 100
		a.parts().Tap.TellEngine(suspectAt(t, a.cfg.Name, b.cfg.Name, accused))
		eventually(t, func() error {
			arrive(t, a, wire.EncodePing(1, "stranger"))
			return wantIncarnationAbove(b, a.cfg.Name, accused)
		})
	})
}

func TestQueuedGossipIsNotOverwritten(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a, b, flush := quietPair(t)
		apply := func(message []byte, members int) {
			arrive(t, a, message)
			eventually(t, func() error {
				if got := a.parts().Memberlist.NumMembers(); got != members {
					return fmt.Errorf("memberlist has %d members, want %d", got, members)
				}
				return nil
			})
		}
		apply(aliveAt(t, "s", 1), 3)
		flush()
		apply(deadAt(t, "s", "s", 1), 2)
		apply(aliveAt(t, "s", 2), 3) // replaces the only message, which restarts the IDs of an unprotected queue
		apply(aliveAt(t, "t", 1), 4)
		apply(aliveAt(t, "u", 1), 5) // would get the same ID
		flush()
		eventually(t, func() error { return wantIncarnationAbove(b, "s", 1) })
	})
}
