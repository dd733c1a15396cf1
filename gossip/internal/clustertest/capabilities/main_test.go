// Package capabilities tests what clusters build on their view: services, sessions, leader election, announcements,
// incidents and key rotation.
package capabilities

import (
	"testing"

	"heartbeat/gossip/internal/clustertest/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
