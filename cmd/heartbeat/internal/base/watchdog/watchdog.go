// Package watchdog finds working loops that have stopped. A loop's health expires unless the loop renews it.
//
// Time counts only in ticks that the observer has lived through. A host that was frozen or starved as a whole therefore
// expires nothing when it continues.
package watchdog

import (
	"context"
	"sync"
	"time"
)

// Watchdog observes a set of loops. Its zero value is ready, and it is safe for concurrent use.
type Watchdog struct {
	mu   sync.Mutex
	left map[*Loop]time.Duration
}

// Loop is one observed loop. The methods of a nil Loop do nothing.
type Loop struct {
	watchdog *Watchdog
	name     string
}

// Loop returns a loop that is observed from its first renewal on, or nil for a nil Watchdog.
func (w *Watchdog) Loop(name string) *Loop {
	if w == nil {
		return nil
	}
	return &Loop{w, name}
}

// Renew promises another renewal within a time.
func (l *Loop) Renew(within time.Duration) {
	if l == nil {
		return
	}
	w := l.watchdog
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.left == nil {
		w.left = map[*Loop]time.Duration{}
	}
	w.left[l] = within
}

// extend gives a loop that is being observed at least that much time.
func (l *Loop) extend(to time.Duration) {
	if l == nil {
		return
	}
	l.watchdog.mu.Lock()
	defer l.watchdog.mu.Unlock()
	if left, observed := l.watchdog.left[l]; observed {
		l.watchdog.left[l] = max(left, to)
	}
}

// Stop ends the observation until the next renewal.
func (l *Loop) Stop() {
	if l == nil {
		return
	}
	l.watchdog.mu.Lock()
	defer l.watchdog.mu.Unlock()
	delete(l.watchdog.left, l)
}

// Run calls observe at an interval until ctx ends, with the name of an expired loop, or "" if all are healthy.
func (w *Watchdog) Run(ctx context.Context, every time.Duration, observe func(expired string)) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			observe(w.advance(every))
		case <-ctx.Done():
			return
		}
	}
}

func (w *Watchdog) advance(by time.Duration) (expired string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for l, left := range w.left {
		if left <= 0 {
			expired = max(expired, l.name)
		}
		w.left[l] = left - by
	}
	return expired
}
