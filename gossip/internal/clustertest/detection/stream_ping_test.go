package detection

import (
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
)

// restful nodes do not probe by themselves, but take as long over a probe as others.
func restful(c *gossip.Config) {
	judging(c)
	c.Engine = func(mc *memberlist.Config) { mc.ProbeInterval = time.Hour }
}

// A ping by a stream is answered by the member of that name alone, whatever the cluster's name and key.
func TestStreamPing(t *testing.T) {
	for _, cluster := range []string{"", "blue"} {
		for _, encrypted := range []bool{false, true} {
			harness.RunVirtual(t, fmt.Sprintf("%q, encrypted: %v", cluster, encrypted), func(t *testing.T) {
				key := harness.NewKey(t, 128)
				begin := func(name string) *gossip.Node {
					c := harness.Quick(name)
					restful(&c)
					c.Cluster = cluster
					if encrypted {
						var err error
						if c.Keyring, err = gossip.NewKeyring(key); err != nil {
							t.Fatal(err)
						}
					}
					return harness.Start(t, c)
				}
				n, m := begin("n1"), begin("n2").Self()
				if !harness.Parts(n).Prober.AnswersStream(t.Context(), m, time.Now().Add(30*time.Second)) {
					t.Error("n2 runs, and does not answer")
				}
				m.Name = "n3"
				if harness.Parts(n).Prober.AnswersStream(t.Context(), m, time.Now().Add(30*time.Second)) {
					t.Error("n2 answers for n3")
				}
			})
		}
	}
}

// TCP must not count as working where a key is missing, or the fault would be reported as a firewall that blocks UDP.
func TestStreamPingNeedsTheKey(t *testing.T) {
	harness.RunVirtual(t, "one node uses a key that the other lacks", func(t *testing.T) {
		begin := func(name string, keys ...string) *gossip.Node {
			c := harness.Quick(name)
			restful(&c)
			var err error
			c.Keyring, err = gossip.NewKeyring(keys[0], keys[1:]...)
			if err != nil {
				t.Fatal(err)
			}
			return harness.Start(t, c)
		}
		shared := harness.NewKey(t, 128)
		nodes := []*gossip.Node{begin("n1", harness.NewKey(t, 128), shared), begin("n2", shared)}
		for i, n := range nodes {
			peer := nodes[1-i].Self()
			if harness.Parts(n).Prober.AnswersStream(t.Context(), peer, time.Now().Add(time.Second)) {
				t.Errorf("the reply of %s counts as an ack", peer.Name)
			}
		}
	})
}
