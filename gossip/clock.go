package gossip

import (
	"time"

	"heartbeat/gossip/internal/base/clock"
)

// Clock returns the time since the host booted, by which leaders measure their leases. It advances while the host is
// suspended, cannot be set, and is the same for all processes on the host. It is safe for concurrent use.
func Clock() time.Duration { return clock.Machine.Now() }

// ClockID identifies the boot from which Clock counts. It is empty if the system has no boot ID. Clock values with
// different IDs cannot be compared.
func ClockID() string { return clock.Machine.ID() }
