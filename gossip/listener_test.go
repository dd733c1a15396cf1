package gossip

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"

	"github.com/hashicorp/memberlist"
)

// A packet of a suspect, whatever is in it, is told to the core; one that is malformed is not.
func TestSuspectIsHeard(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 4, func(c *Config) {
			judging(c)
			c.ProbeInterval, c.ProbeTimeout = time.Minute, 50*time.Second
		})
		n := nodes[0]
		m, _ := n.View().Member("n4")
		send := func(buf []byte) {
			n.parts().Tap.Inbound(&memberlist.Packet{Buf: buf, From: net.UDPAddrFromAddrPort(m.Addr), Timestamp: time.Now()})
		}
		ack, err := wire.Wrap(wire.EncodeAck(1), n.cfg.Cluster, nil)
		if err != nil {
			t.Fatal(err)
		}
		send(ack)
		n.detector.Tell(membership.Accused{Subject: "n4", Incarnation: m.Incarnation, Accuser: "n2", Source: membership.SourceInbound})
		n.detector.Drain()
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
		eventually(t, func() error {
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
		runVirtual(t, fmt.Sprintf("known before the suspicion=%v", known), func(t *testing.T) {
			n := start(t, slow("n1"))
			arrive(t, n, aliveAt(t, "old", 1))
			time.Sleep(time.Millisecond) // in virtual time; a packet at the instant of the accusation would count
			eventually(t, func() error { return wantState(n, "old", membership.Alive) })
			if known {
				arrive(t, n, aliveAt(t, "new", 1))
				eventually(t, func() error { return wantState(n, "new", membership.Alive) })
			}
			n.detector.Tell(membership.Accused{Subject: "old", Incarnation: 1, Accuser: "n1", Source: membership.SourceOutbound})
			n.detector.Drain()
			if err := wantState(n, "old", membership.Suspect); err != nil {
				t.Fatal(err)
			}
			if !known { // its first packet says who it is
				arrive(t, n, aliveAt(t, "new", 1))
			}
			arrive(t, n, wire.EncodeAck(1))
			n.detector.Drain()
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
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 5, judging)
		if err := nodes[4].Close(); err != nil {
			t.Fatal(err)
		}
		c := quick("renamed")
		judging(&c)
		c.Port = int(nodes[4].detector.Address().Port())
		renamed := start(t, c)
		if _, err := renamed.Join(t.Context(), seedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes[:4] {
			eventually(t, func() error { return wantState(n, "n5", membership.Failed) })
			eventually(t, func() error { return wantState(n, "renamed", membership.Alive) })
			// Until a node knows the new name, it cannot tell whose packets come from the address.
			m, _ := n.View().Member("renamed")
			for _, e := range n.Journal("n5") {
				if e.Kind == membership.EntryHeard && e.By == n.cfg.Name && e.At.After(m.FirstSeen) {
					t.Errorf("%s: it is heard: %+v", n.cfg.Name, e)
				}
			}
		}
	})
}
