// Package wait provides the simulator's sleep that a context can cancel.
package wait

import (
	"context"
	"time"
)

// Sleep waits for d, or returns why ctx ended. It does not yield if d is not positive.
func Sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return context.Cause(ctx)
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
