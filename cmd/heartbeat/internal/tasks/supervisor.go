package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/rs/zerolog"
)

// The states of a task.
const (
	Running   = "running"   // its process is up; it may be a standby for its lead
	Scheduled = "scheduled" // a job between runs
	Warning   = "warning"   // it has just failed, for the first time
	Failing   = "failing"
)

const (
	firstBackoff = time.Second
	maxBackoff   = 30 * time.Second
	// stableAfter is how long a process must run before its earlier exits no longer count.
	stableAfter = time.Minute
	// failingAfter is how long a reported problem must last, so that an agent's restart does not count.
	failingAfter = 10 * time.Second
)

// Status is the state of one task.
type Status struct {
	Name     string    `json:"name"`
	Kind     string    `json:"kind"`
	User     string    `json:"user"`
	State    string    `json:"state"`
	Started  time.Time `json:"started,omitzero"`  // of the current process
	NextRun  time.Time `json:"next_run,omitzero"` // of a job
	Restarts int       `json:"restarts"`
	Problem  string    `json:"problem,omitempty"`
}

// history is what a task's state follows from.
type history struct {
	started  time.Time // zero: no process
	nextRun  time.Time
	restarts int
	exits    int    // in a row, without a stable run between them
	failure  string // why the last process exited, or why the last run of a job failed
	reported string // by the current process
	since    time.Time
	lastLine string
}

func (h *history) state(isJob bool, now time.Time) (state, problem string) {
	up := !h.started.IsZero()
	switch unstable := h.exits > 0 && (!up || now.Sub(h.started) < stableAfter); {
	case isJob && up && !h.nextRun.IsZero() && now.Sub(h.nextRun) > failingAfter:
		return Failing, "the previous run was still going at the next scheduled time"
	case isJob && h.failure != "", unstable && h.exits > 1:
		return Failing, h.failure
	case h.reported != "" && now.Sub(h.since) >= failingAfter:
		return Failing, h.reported
	case unstable:
		return Warning, h.failure
	case h.reported != "":
		return Warning, h.reported
	case isJob && !up:
		return Scheduled, ""
	}
	return Running, ""
}

// supervisor keeps one task running.
type supervisor struct {
	task   *Task
	opts   *Options
	log    zerolog.Logger
	output io.Writer
	cancel context.CancelFunc
	done   chan struct{}

	mu sync.Mutex
	h  history
}

func (s *supervisor) update(change func(*history)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.h)
}

func (s *supervisor) status(now time.Time) Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	state, problem := s.h.state(s.task.kind == job, now)
	return Status{
		Name: s.task.name, Kind: s.task.kind.name, User: s.task.user, State: state, Problem: problem,
		Started: s.h.started, NextRun: s.h.nextRun, Restarts: s.h.restarts,
	}
}

func (s *supervisor) supervise(ctx context.Context) {
	defer close(s.done)
	if s.task.kind == job {
		s.runOnSchedule(ctx)
	} else {
		s.keepRunning(ctx)
	}
}

func (s *supervisor) keepRunning(ctx context.Context) {
	for exits := 0; ; {
		began := time.Now()
		err := cmp.Or(s.runOnce(ctx, began), errors.New("the command exited with code 0, but must keep running"))
		if ctx.Err() != nil {
			return
		}
		if time.Since(began) >= stableAfter {
			exits = 0
		}
		wait := min(firstBackoff<<min(exits, 8), maxBackoff)
		exits++
		s.update(func(h *history) { h.started, h.exits, h.failure = time.Time{}, exits, err.Error() })
		s.log.Warn().Err(err).Stringer("restart_in", wait).Msg("the task has exited")
		if !sleep(ctx, wait) {
			return
		}
		s.update(func(h *history) { h.restarts++ })
	}
}

func (s *supervisor) runOnSchedule(ctx context.Context) {
	plan, err := parseSchedule(s.task.cron, s.task.timezone)
	if err != nil { // the time zone was removed after the file was read
		s.finishRun(time.Now(), err)
		return
	}
	for next := plan.next(time.Now()); !next.IsZero(); {
		s.update(func(h *history) { h.nextRun = next })
		if !sleepUntil(ctx, next) {
			return
		}
		due := plan.latest(next, time.Now())
		if due.IsZero() {
			s.log.Warn().Time("scheduled", next).Msg("skipping a run: the host was asleep, or its clock was set forward")
			next = plan.next(time.Now())
			continue
		}
		next = plan.next(due)
		s.update(func(h *history) { h.nextRun = next })
		err := s.runOnce(ctx, due)
		if ctx.Err() != nil {
			if err != nil {
				s.log.Warn().Time("scheduled", due).Msg("a run of the job was interrupted")
			}
			return
		}
		s.finishRun(due, err)
		if now := time.Now(); now.After(next) {
			s.log.Warn().Time("scheduled", next).Msg("skipping a run on this host: the previous one was still going")
			next = plan.next(now)
		}
	}
}

func (s *supervisor) finishRun(due time.Time, err error) {
	failure := ""
	if err != nil {
		failure = fmt.Sprintf("the run of %s failed: %v", due.Format(time.DateTime), err)
		s.log.Error().Err(err).Time("scheduled", due).Msg("the job has failed")
	}
	s.update(func(h *history) { h.started, h.failure = time.Time{}, failure })
}

// runOnce runs one process. Its error includes the last line of output, which usually says why.
func (s *supervisor) runOnce(ctx context.Context, due time.Time) error {
	s.update(func(h *history) { h.started, h.lastLine = time.Now(), "" })
	err := s.opts.run(ctx, s.task, due, s.print, s.report)
	s.update(func(h *history) {
		if h.reported = ""; err != nil && h.lastLine != "" {
			err = fmt.Errorf("%w (%.300s)", err, h.lastLine)
		}
	})
	return err
}

// print blocks like the task's own write to the journal would, so no output is dropped.
func (s *supervisor) print(line string) {
	if line != "" {
		s.update(func(h *history) { h.lastLine = line })
	}
	_, _ = fmt.Fprintf(s.output, "%s: %s\n", s.task.name, line) // there is nowhere to report a broken log
}

func (s *supervisor) report(problem string) {
	s.update(func(h *history) {
		if h.reported == "" {
			h.since = time.Now()
		}
		h.reported = problem
	})
}
