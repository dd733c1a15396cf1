package wait

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A worker runs while there is something to do, misses nobody who comes when it is about to end, and does not begin again after its node.
func TestWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		var begun, steps, work, ended atomic.Int64
		start := func(run func(context.Context)) bool {
			if ctx.Err() != nil {
				return false
			}
			begun.Add(1)
			running.Go(func() { run(ctx) })
			return true
		}
		var w *Worker
		w = NewWorker(start, func(context.Context) (time.Duration, bool) {
			if steps.Add(1) == 1 {
				work.Store(3)
				w.WakeUp() // somebody comes during the step that finds nothing
				return 0, true
			}
			return time.Second, work.Add(-1) <= 0
		}, func() { ended.Add(1) })

		w.Nudge()
		synctest.Wait()
		if begun.Load() != 0 {
			t.Error("it runs though nobody needs it")
		}
		w.WakeUp()
		time.Sleep(time.Minute)
		if begun.Load() != 1 || steps.Load() != 4 || ended.Load() != 0 {
			t.Errorf("begun %d times with %d steps, ended %d; want once with 4", begun.Load(), steps.Load(), ended.Load())
		}
		running.Wait()

		work.Store(1 << 30)
		w.WakeUp()
		synctest.Wait()
		cancel()
		running.Wait()
		if w.WakeUp() || begun.Load() != 2 || ended.Load() != 1 {
			t.Errorf("after its node: begun %d times, ended %d; want 2 and 1, and no more", begun.Load(), ended.Load())
		}
	})
}
