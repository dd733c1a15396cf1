// Package probewait corrects memberlist's probe timer. The detector blocks each answered probe until memberlist's next
// turn, and the timer includes that wait.
//
// The state is process-wide, like memberlist's metrics. memberlist reports its sample right after the wait, on the same
// goroutine, so a sample is wrong only if two nodes of one process finish a probe at the same instant.
package probewait

import (
	"sync/atomic"
	"time"
)

var last atomic.Int64

// Record stores the wait of the probe that is about to end.
func Record(wait time.Duration) { last.Store(int64(wait)) }

// Take returns the wait of the probe that has just ended, or 0 if it had none.
func Take() time.Duration { return time.Duration(last.Swap(0)) }
