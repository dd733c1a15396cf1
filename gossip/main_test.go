package gossip

import (
	"testing"
	"time"

	"go.uber.org/goleak"

	"heartbeat/simulator/gossiptest"
)

// This directory has unit tests and examples. Tests of whole clusters are below internal/clustertest.

func TestMain(m *testing.M) {
	// memberlist's Shutdown stops neither a probe in progress nor a relay's nack timer. Both end by their timeouts.
	const method = "github.com/hashicorp/memberlist.(*Memberlist)."
	goleak.VerifyTestMain(m,
		goleak.IgnoreTopFunction(method+"probeNode"), goleak.IgnoreTopFunction(method+"handleIndirectPing.func2"))
}

// withLoneNode runs a test in virtual time, with a node that has no peers.
func withLoneNode(t *testing.T, test func(*testing.T, *Node)) {
	t.Helper()
	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		cfg, began := Local(), time.Now()
		cfg.Name, cfg.Transport = "n1", network.Host("10.0.0.1:7946").Transport()
		cfg.Clock = func() time.Duration { return time.Since(began) }
		n, err := Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := n.Close(); err != nil {
				t.Error(err)
			}
		})
		test(t, n)
	})
}
