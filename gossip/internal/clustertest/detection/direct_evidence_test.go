package detection

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
)

// What is to be known at once reaches those who are named without any gossip.
func TestSentDirectly(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		harness.RunVirtual(t, fmt.Sprintf("encrypted=%v", encrypted), func(t *testing.T) {
			key, err := gossip.GenerateKey(128)
			if err != nil {
				t.Fatal(err)
			}
			var nodes []*gossip.Node
			for _, name := range []string{"n1", "n2", "n3"} {
				c := harness.Quick(name)
				judging(&c)
				c.Cluster = "here"
				c.ProbeInterval, c.ProbeTimeout, c.GossipInterval = time.Minute, 30*time.Second, 10*time.Minute
				if encrypted {
					if c.Keyring, err = gossip.NewKeyring(key); err != nil {
						t.Fatal(err)
					}
				}
				n := harness.Start(t, c)
				for _, other := range nodes {
					if _, err := n.Join(t.Context(), harness.SeedOf(other)); err != nil {
						t.Fatal(err)
					}
				}
				nodes = append(nodes, n)
			}
			for _, n := range nodes {
				harness.Eventually(t, func() error { return harness.WantCounts(n, len(nodes), 0, 0) })
			}
			n, to := nodes[0], []membership.Target{{Name: "n2", Addr: nodes[1].Self().Addr}}
			subject := nodes[2].Self()
			for i, send := range []struct { // at rising incarnations, for the subject refutes
				kind   membership.EntryKind
				effect membership.Effect
			}{
				{membership.EntryTestified, membership.Testify{Subject: "n3", Incarnation: subject.Incarnation + 100, Witnesses: []string{"n1"}, Before: -1, To: to}},
				{membership.EntryAccused, membership.Summon{Subject: "n3", Incarnation: subject.Incarnation + 200, To: to}},
				{membership.EntryTestified, membership.Testify{Subject: "n3", Incarnation: subject.Incarnation + 300, Witnesses: []string{"n1"}, Before: -1, Asker: "n1", To: to}},
			} {
				harness.Parts(n).Lock.Lock()
				harness.Parts(n).Apply(send.effect)
				harness.Parts(n).Lock.Unlock()
				harness.Eventually(t, func() error {
					journal := nodes[1].Journal("n3")
					if !slices.ContainsFunc(journal, func(e membership.Entry) bool {
						return e.Kind == send.kind && e.By == "n1" && e.Incarnation == subject.Incarnation+uint32(100*(i+1))
					}) {
						return fmt.Errorf("n2 knows of n3: %v, and nothing %v", journal, send.kind)
					}
					return nil
				})
			}
			harness.Eventually(t, func() error {
				if got := n.Stats().DirectPackets; got < 3 {
					return fmt.Errorf("%d packets were sent directly, want 3 or more", got)
				}
				return nil
			})
		})
	}
}
