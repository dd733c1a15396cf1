package detection

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A packet of a suspect, whatever is in it, is told to the core; one that is malformed is not.
func TestSuspectIsHeard(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 4, func(c *gossip.Config) {
			judging(c)
			c.ProbeInterval, c.ProbeTimeout = time.Minute, 50*time.Second
		})
		n := nodes[0]
		m, _ := n.View().Member("n4")
		send := func(buf []byte) {
			harness.Parts(n).Tap.Inbound(&memberlist.Packet{Buf: buf, From: net.UDPAddrFromAddrPort(m.Addr), Timestamp: time.Now()})
		}
		ack, err := wire.Wrap(wire.EncodeAck(1), harness.ConfigOf(n).Cluster, nil)
		if err != nil {
			t.Fatal(err)
		}
		send(ack)
		harness.Detector(n).Tell(membership.Accused{Subject: "n4", Incarnation: m.Incarnation, Accuser: "n2", Source: membership.SourceInbound})
		harness.Detector(n).Drain()
		if !slices.ContainsFunc(n.Journal("n4"), func(e membership.Entry) bool { return e.Kind == membership.EntryHeard }) {
			t.Errorf("its packet before the accusation is forgotten: %v", n.Journal("n4"))
		}
		answered := func() bool {
			for _, e := range n.Journal("n4") {
				if e.Kind == membership.EntryHeard && e.By == "n1" {
					return true
				}
			}
			return false
		}
		send([]byte("nonsense"))
		harness.Eventually(t, func() error {
			send(ack)
			if !answered() {
				return fmt.Errorf("nothing was heard of n4: %v", n.Journal("n4"))
			}
			return nil
		})
	})
}

// A process that was started again under another name, where it was before, must not speak for the one that it was: a
// suspect of which packets arrive gets much more time.
func TestRenamedMemberIsNotHeard(t *testing.T) {
	for _, known := range []bool{true, false} {
		harness.RunVirtual(t, fmt.Sprintf("known before the suspicion=%v", known), func(t *testing.T) {
			n := harness.Start(t, harness.Slow("n1"))
			harness.Arrive(t, n, harness.AliveAt(t, "old", 1))
			time.Sleep(time.Millisecond) // in virtual time; a packet at the instant of the accusation would count
			harness.Eventually(t, func() error { return harness.WantState(n, "old", membership.Alive) })
			if known {
				harness.Arrive(t, n, harness.AliveAt(t, "new", 1))
				harness.Eventually(t, func() error { return harness.WantState(n, "new", membership.Alive) })
			}
			harness.Detector(n).Tell(membership.Accused{Subject: "old", Incarnation: 1, Accuser: "n1", Source: membership.SourceOutbound})
			harness.Detector(n).Drain()
			if err := harness.WantState(n, "old", membership.Suspect); err != nil {
				t.Fatal(err)
			}
			if !known { // its first packet says who it is
				harness.Arrive(t, n, harness.AliveAt(t, "new", 1))
			}
			harness.Arrive(t, n, wire.EncodeAck(1))
			harness.Detector(n).Drain()
			for _, e := range n.Journal("old") {
				if e.Kind == membership.EntryHeard && e.By != "" {
					t.Errorf("it is heard: %+v", e)
				}
			}
		})
	}
}

// The crash of a member that comes back under another name is found as soon as any other.
func TestRenamedMemberFails(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 5, judging)
		if err := nodes[4].Close(); err != nil {
			t.Fatal(err)
		}
		c := harness.Quick("renamed")
		judging(&c)
		c.Port = int(harness.Detector(nodes[4]).Address().Port())
		renamed := harness.Start(t, c)
		if _, err := renamed.Join(t.Context(), harness.SeedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes[:4] {
			harness.Eventually(t, func() error { return harness.WantState(n, "n5", membership.Failed) })
			harness.Eventually(t, func() error { return harness.WantState(n, "renamed", membership.Alive) })
			// Until a node knows the new name, it cannot tell whose packets come from the address.
			m, _ := n.View().Member("renamed")
			for _, e := range n.Journal("n5") {
				if e.Kind == membership.EntryHeard && e.By == harness.Name(n) && e.At.After(m.FirstSeen) {
					t.Errorf("%s: it is heard: %+v", harness.Name(n), e)
				}
			}
		}
	})
}
