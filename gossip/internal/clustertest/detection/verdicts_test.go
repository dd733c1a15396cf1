package detection

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// judging has verdicts, and an engine that is much slower than them.
func judging(c *gossip.Config) {
	c.Detector = gossip.DetectorVerdicts
	c.SuspicionMult = 60
	c.RetransmitMult = 8
}

// lastChange returns the last change of that kind about the member.
func lastChange(n *gossip.Node, kind membership.ChangeKind, member string) (membership.Change, bool) {
	var found membership.Change
	harness.Detector(n).Drain()
	for w := harness.Events(n).Read(1); ; {
		read, more, err := w.Poll()
		if more != nil || err != nil {
			return found, found.Kind != 0
		}
		if c := read.Event.Change; c.Kind == kind && c.Member.Name == member {
			found = c
		}
	}
}

func TestVerdict(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		harness.RunVirtual(t, fmt.Sprintf("encrypted=%v", encrypted), func(t *testing.T) {
			key, err := gossip.GenerateKey(128)
			if err != nil {
				t.Fatal(err)
			}
			nodes := harness.Cluster(t, 5, func(c *gossip.Config) {
				judging(c)
				if encrypted {
					if c.Keyring, err = gossip.NewKeyring(key); err != nil {
						t.Fatal(err)
					}
				}
			})
			if err := nodes[4].Close(); err != nil { // a crash, as the others see it
				t.Fatal(err)
			}
			for _, n := range nodes[:4] {
				harness.Eventually(t, func() error { return harness.WantCounts(n, 4, 1, 0) })
				kinds := map[membership.EntryKind]bool{}
				for _, e := range n.Journal("n5") {
					kinds[e.Kind] = true
				}
				if !kinds[membership.EntryVerdict] || !kinds[membership.EntryTestified] || kinds[membership.EntryHeld] {
					t.Errorf("%s: the journal about n5 is %v, want testimonies and a verdict", harness.Name(n), n.Journal("n5"))
				}
				c, ok := lastChange(n, membership.ChangeFailed, "n5")
				if !ok || len(c.By) < 3 || slices.Contains(c.By, "n5") || !strings.Contains(c.Reason, "confirmed by") {
					t.Errorf("%s: n5 failed by %v: %s", harness.Name(n), c.By, c.Reason)
				}
			}
		})
	}
}

// testimonyOf is what everybody who can send a packet may say.
func testimonyOf(t *testing.T, subject string, incarnation uint32, witnesses ...string) []byte {
	t.Helper()
	buf, err := wire.Encode(&wire.Testimony{Subject: subject, Incarnation: incarnation, Witnesses: witnesses})
	if err != nil {
		t.Fatal(err)
	}
	return append([]byte{byte(wire.User)}, buf...)
}

// A forged quorum makes a member suspect at most: it answers whoever is to hold it failed, and
// refutes, at however high an incarnation, when it hears of it.
func TestForgedTestimonies(t *testing.T) { harness.InVirtualTime(t, testForgedTestimonies) }

func testForgedTestimonies(t *testing.T) {
	nodes := harness.Cluster(t, 5, func(c *gossip.Config) {
		judging(c)
	})
	for i, n := range nodes[:4] {
		harness.Arrive(t, n, testimonyOf(t, "n5", 1000, "n1", "n2", "n3", "n4"))
		if i == 0 {
			harness.Eventually(t, func() error {
				if m, _ := n.View().Member("n5"); m.Incarnation < 1000 {
					return fmt.Errorf("the testimony has not arrived: %+v", m)
				}
				return nil
			})
		}
	}
	for _, n := range nodes {
		harness.Eventually(t, func() error {
			if m, _ := n.View().Member("n5"); m.State != membership.Alive || m.Incarnation <= 1000 {
				return fmt.Errorf("%s sees n5 %v at %d", harness.Name(n), m.State, m.Incarnation)
			}
			return nil
		})
		if c, failed := lastChange(n, membership.ChangeFailed, "n5"); failed {
			t.Errorf("%s: n5 failed: %s", harness.Name(n), c.Reason)
		}
	}
}

// A node without verdicts, in the same cluster or everywhere, takes no harm from testimonies.
func TestTestimoniesWithoutVerdicts(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, func(c *gossip.Config) { c.Detector = gossip.DetectorMemberlist })
		harness.Arrive(t, nodes[0], testimonyOf(t, "n2", 5, "n3", "n1"))
		harness.Arrive(t, nodes[0], testimonyOf(t, "n1", 5, "n3"))
		if err := nodes[2].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, func() error { return harness.WantCounts(nodes[0], 2, 0, 1) })
		if m, _ := nodes[0].View().Member("n2"); m.State != membership.Alive || m.Incarnation >= 5 {
			t.Errorf("n2 is %+v", m)
		}
		if n := harness.Parts(nodes[0]).Outbox.Waiting(); n != 0 {
			t.Errorf("%d messages wait to be gossiped", n)
		}
	})
}

// A dead message that nobody confirms reaches subscribers as a suspicion that is refuted.
func TestForgedDeath(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 5, func(c *gossip.Config) {
			judging(c)
			c.Profile = "wan" // for its patience
		})
		harness.Arrive(t, nodes[0], deadAt(t, "n5", "n4", harness.Parts(nodes[4]).Table.Incarnation("n5")+swim.Untold))
		harness.Eventually(t, func() error {
			if _, ok := lastChange(nodes[0], membership.ChangeRefuted, "n5"); !ok {
				return fmt.Errorf("n5 has not refuted: %v", nodes[0].Journal("n5"))
			}
			return nil
		})
		for _, n := range nodes {
			harness.Eventually(t, func() error { return harness.WantCounts(n, 5, 0, 0) })
			if c, failed := lastChange(n, membership.ChangeFailed, "n5"); failed {
				t.Errorf("%s: n5 failed: %s", harness.Name(n), c.Reason)
			}
		}
	})
}

// Closing does not wait for looks to end by themselves, and leaves none behind (see TestMain).
func TestCloseWhileLooking(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 4, func(c *gossip.Config) {
			judging(c)
			c.ProbeInterval, c.ProbeTimeout = time.Minute, 50*time.Second
		})
		if err := nodes[3].Close(); err != nil {
			t.Fatal(err)
		}
		harness.NetworkOf(t).HostOf(nodes[3]).PowerOff() // a refusal would end the probe
		harness.Arrive(t, nodes[0], suspectAt(t, "n4", "n2", harness.Parts(nodes[3]).Table.Incarnation("n4")+swim.Untold))
		harness.Eventually(t, func() error { return harness.WantState(nodes[0], "n4", membership.Suspect) }) // which starts n1's probe
		began := time.Now()
		if err := nodes[0].Close(); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > 40*time.Second {
			t.Errorf("closing took %v", took)
		}
	})
}
