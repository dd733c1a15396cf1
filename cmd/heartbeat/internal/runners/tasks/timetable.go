package tasks

import (
	"context"
	"errors"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/cmd/heartbeat/internal/base/watchdog"
)

const (
	// catchUp is how long after its time a run is still started by a runner that was not up then. The voters' record
	// keeps it from being repeated. It equals the time for which lead run tries to start a run.
	catchUp = 5 * time.Minute
	// maxLate is how late a run may start after the host has slept or its clock was set forward.
	maxLate = time.Hour
	// clockCheck is how often a waiting job looks at the wall clock, which can jump while a timer runs.
	clockCheck = time.Second
)

// timetable is a job's position in its schedule.
type timetable struct {
	plan schedule
	now  func() time.Time // the wall clock, without a monotonic reading
	// done is the time up to which runs need no attention. It is never ahead of the clock for long.
	done time.Time
	loop *watchdog.Loop
}

func wallClock() time.Time { return time.Now().Round(0) }

// wait returns the next scheduled time once it has come, or zero if ctx ends first. It calls waiting whenever that time
// changes, and skipped for a run that is too late to start.
func (t *timetable) wait(ctx context.Context, waiting, skipped func(time.Time)) time.Time {
	var next time.Time
	defer t.loop.Stop()
	for seen := t.done; ctx.Err() == nil; {
		t.loop.Renew(loopLimit)
		now := t.now()
		if setBack := now.Before(seen); setBack || next.IsZero() {
			if setBack { // also for the runs that this host has passed: the voters know whether they took place
				t.done = now.Add(-clockCheck)
			}
			next = t.plan.next(t.done)
			waiting(next)
		}
		if seen = now; next.IsZero() || now.Before(next) {
			pause := clockCheck
			if !next.IsZero() {
				pause = min(pause, next.Sub(now))
			}
			wait.For(ctx, pause)
			continue
		}
		if due := t.plan.latest(next, now); !due.IsZero() {
			return due
		}
		skipped(next)
		t.done, next = now, time.Time{}
	}
	return time.Time{}
}

// finished moves past a run that took some time. It reports whether the run has outlasted its period, which skips the
// runs until now. One that merely began late skips nothing.
func (t *timetable) finished(due time.Time, took time.Duration) (overran bool) {
	t.done = due
	if overran = took > t.plan.next(due).Sub(due); overran {
		t.done = t.now()
	}
	return overran
}

// ErrNotDue is why a job's process gives up a run that it has not started.
var ErrNotDue = errors.New("the clock was set back, so this run is not due yet")

// WhileDue is called by a job's process. The context ends with ErrNotDue if the clock goes back before the run's time,
// because waiting for that run would hold up the ones that are really due. Calling the function ends the watch.
func WhileDue(ctx context.Context, due time.Time) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	watching, stop := context.WithCancel(ctx)
	go func() {
		for wait.For(watching, clockCheck) {
			if wallClock().Before(due.Add(-clockCheck)) {
				cancel(ErrNotDue)
			}
		}
	}()
	return ctx, stop
}
