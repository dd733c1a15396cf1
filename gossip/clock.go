package gossip

import (
	"time"

	"heartbeat/gossip/internal/base/clock"
)

// Clock is the time since the machine was started: the clock by which the holders of leads count. It goes on while the machine sleeps, nobody can set it, and all
// programs of the machine read the same. It is safe for concurrent use.
func Clock() time.Duration { return clock.Machine.Now() }

// ClockID names the run of the machine that Clock counts from; empty where the system has no name for it. Times of Clock from programs with different names cannot be compared.
func ClockID() string { return clock.Machine.ID() }
