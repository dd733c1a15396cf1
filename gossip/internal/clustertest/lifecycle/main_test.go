// Package lifecycle tests how nodes join, leave and restart, and the majority that must survive that.
package lifecycle

import (
	"testing"

	"heartbeat/gossip/internal/clustertest/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
