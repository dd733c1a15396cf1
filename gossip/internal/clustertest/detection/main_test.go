// Package detection tests SWIM in whole nodes: probes, verdicts, gossip, healing, and plain memberlist members.
package detection

import (
	"testing"

	"heartbeat/gossip/internal/clustertest/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
