// Package wait provides sleeps that a context can cancel, wake-ups, and a worker whose goroutine starts on first use.
package wait

import (
	"context"
	"time"
)

// For waits for that long, and says whether it did: not when ctx ended.
func For(ctx context.Context, d time.Duration) bool { return Unless(ctx, nil, d) }

// Unless waits for that long, and says whether it did: not when ctx ended, or c was closed or had something.
func Unless(ctx context.Context, c <-chan struct{}, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-c:
	case <-ctx.Done():
	}
	return false
}

// Signal wakes the receiver of c without blocking. If c is full, a wake-up is already pending.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
