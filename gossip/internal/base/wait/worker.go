package wait

import (
	"context"
	"sync"
	"time"
)

// Worker is a goroutine that runs only while there is something to do: who asks for nothing pays nothing. Its methods are safe for concurrent use and wait for nothing.
type Worker struct {
	start func(run func(context.Context)) bool
	step  func(context.Context) (pause time.Duration, idle bool)
	end   func()
	wake  chan struct{} // has room for one

	mu      sync.Mutex // nothing else is locked while it is held
	running bool       // guarded by mu
	again   bool       // guarded by mu; it must look once more before it ends
}

// NewWorker returns a worker that does nothing yet. start runs a function in a goroutine, with a context that ends with the node, and says whether it could. step does what
// is due, and returns when to do so again, and whether there is nothing to do until somebody comes. end, unless nil, is called when the context has ended.
func NewWorker(start func(run func(context.Context)) bool, step func(context.Context) (pause time.Duration, idle bool), end func()) *Worker {
	return &Worker{start: start, step: step, end: end, wake: make(chan struct{}, 1)}
}

// WakeUp has the worker take a step soon. It returns false when the node has ended.
func (w *Worker) WakeUp() bool {
	w.mu.Lock()
	begin := !w.running
	w.running, w.again = true, true
	w.mu.Unlock()
	if begin && !w.start(w.run) {
		w.stopped()
		return false
	}
	Signal(w.wake)
	return true
}

// Nudge does so only if the worker runs: what is new concerns nobody else.
func (w *Worker) Nudge() {
	if w.Running() {
		w.WakeUp()
	}
}

// Running reports whether the worker has a goroutine.
func (w *Worker) Running() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.running
}

func (w *Worker) stopped() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = false
}

// mayEnd says whether nobody has come since the last step began, and takes that the goroutine ends then.
func (w *Worker) mayEnd() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = w.again
	return !w.again
}

func (w *Worker) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		w.mu.Lock()
		w.again = false
		w.mu.Unlock()
		pause, idle := w.step(ctx)
		if idle && w.mayEnd() {
			return
		}
		timer.Reset(pause)
		select {
		case <-w.wake:
		case <-timer.C:
		case <-ctx.Done():
			w.stopped() // before end, which thus sees to all for which WakeUp has returned true
			if w.end != nil {
				w.end()
			}
			return
		}
	}
}
