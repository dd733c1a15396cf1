package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/base/daemonlog"
	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/cmd/heartbeat/internal/base/watchdog"
)

// The states of a task.
const (
	Running   = "running"   // its process is up; it may be a standby for its lead
	Scheduled = "scheduled" // a job between runs
	Waiting   = "waiting"   // it is no candidate for its lead, or it is a hook that holds failures
	Warning   = "warning"   // it has just failed, for the first time
	Failing   = "failing"
)

const (
	firstBackoff = time.Second
	maxBackoff   = 30 * time.Second
	// minStable and maxStable bound how long a process must run before its earlier exits no longer count.
	minStable = time.Minute
	maxStable = 30 * time.Minute
	// failingAfter is how long a reported problem must last, so that an agent's restart does not count.
	failingAfter = 10 * time.Second
	// MinRun is how long a run of a job is safe from a removal or stop. One that is interrupted just after the voters
	// have recorded it would be lost without having done anything. The job's process enforces it.
	MinRun = 3 * time.Second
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
	timing timing

	started  time.Time // zero: no process
	nextRun  time.Time
	restarts int
	exits    int           // in a row, without a stable run between them
	stable   time.Duration // how long the next run must be to count as stable
	failure  string        // why the last process exited, or why the last run of a job failed
	reported string        // by the current process
	since    time.Time
	tail     [2]string // the last lines of output; lead run adds a line after its command's error
	report   Report    // the latest of the current process
	cause    string    // failure without any output
	unsaved  string    // why the state of a hook is not stored

	// Only jobs have these.
	due       time.Time // the earliest scheduled time for which no run is known
	failed    time.Time // the time of the run that failure is about
	consulted bool      // the voters' record has been read
	unknown   string    // says that the job's service does not exist
}

func (h *history) note(r Report, now time.Time) {
	if h.reported == "" {
		h.since = now
	}
	if r.Lasting {
		h.since = now.Add(-failingAfter)
	}
	h.reported, h.report = r.Problem, r
}

// exited records an exit, and returns the backoff. A stable run is twice as long as the last one, so that a command
// that crashes every few minutes, or on each host in turn, does not look healthy in between.
func (h *history) exited(err error, now time.Time) time.Duration {
	ran := now.Sub(h.started)
	if ran >= h.stable {
		h.exits = 0
	}
	backoff := min(firstBackoff<<min(h.exits, 8), maxBackoff)
	h.exits++
	h.started, h.failure, h.stable = time.Time{}, err.Error(), min(max(2*ran, minStable), maxStable)
	return backoff
}

func (h *history) state(isJob bool, now time.Time) (state, problem string) {
	up := !h.started.IsZero()
	switch unstable := h.exits > 0 && (!up || now.Sub(h.started) < h.stable); {
	case isJob && up && !h.nextRun.IsZero() && now.Sub(h.nextRun) > failingAfter:
		return Failing, "the previous run was still going at the next scheduled time"
	case h.unknown != "":
		return Failing, h.unknown
	case isJob && h.failure != "", unstable && h.exits > 1:
		return Failing, h.failure
	case h.reported != "" && now.Sub(h.since) >= failingAfter:
		return Failing, h.reported
	case unstable:
		return Warning, h.failure
	case h.reported != "":
		return Warning, h.reported
	case h.unsaved != "":
		return Warning, h.unsaved
	case h.report.Blocked != "":
		return Waiting, h.report.Blocked
	case isJob && !up:
		return Scheduled, ""
	}
	return Running, ""
}

// supervisor keeps one task running.
type supervisor struct {
	declared atomic.Pointer[Task] // changes only in redeclare, which keeps the name and kind
	opts     *Options
	log      zerolog.Logger
	output   io.Writer
	loop     *watchdog.Loop  // of a job that waits for its time
	ctx      context.Context // ends when the task must stop
	cancel   context.CancelFunc
	done     chan struct{}
	// handled is the time up to which a job's runs need no attention. Others may read it once done is closed.
	handled time.Time

	running sync.Mutex // held during a run of a job

	mu sync.Mutex
	h  history
	// reschedule ends a job's wait for the times of its former schedule.
	reschedule context.CancelFunc
}

func (s *supervisor) task() *Task { return s.declared.Load() }

// busy reports whether a job's command is running. The caller holds s.mu.
func (s *supervisor) busy() bool {
	return s.task().kind == job && s.h.report.Busy && s.ctx.Err() == nil
}

// redeclare applies a changed declaration to the next run of a busy job. It returns false for any other task, which
// the caller must restart instead.
func (s *supervisor) redeclare(t *Task) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	plan, err := parseSchedule(t.cron, t.timezone)
	if t.kind != job || err != nil || !s.busy() {
		return false
	}
	if old := s.declared.Swap(t); !old.sameSchedule(t) {
		s.h.nextRun = plan.next(wallClock())
		s.h.due = s.h.nextRun
		s.reschedule()
	}
	return true
}

func (s *supervisor) update(change func(*history)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.h)
}

func (s *supervisor) status(now time.Time) Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	state, problem := s.h.state(s.task().kind == job, now)
	return Status{
		Name: s.task().name, Kind: s.task().kind.name, User: s.task().user, State: state, Problem: problem,
		Started: s.h.started, NextRun: s.h.nextRun, Restarts: s.h.restarts,
	}
}

func (s *supervisor) supervise(ctx context.Context) {
	defer close(s.done)
	if s.task().kind == job {
		s.runOnSchedule(ctx)
		s.running.Lock() // a run that an operator has started must end too
		defer s.running.Unlock()
	} else {
		s.keepRunning(ctx)
	}
}

func (s *supervisor) keepRunning(ctx context.Context) {
	for {
		err := cmp.Or(s.runOnce(ctx, s.task(), time.Time{}), errors.New("the command exited with code 0, but must keep running"))
		if ctx.Err() != nil {
			return
		}
		var delay time.Duration
		s.update(func(h *history) { delay = h.exited(err, time.Now()) })
		s.log.Warn().Err(err).Stringer("restart_in", delay).Msg("the task has exited")
		if !wait.For(ctx, delay) {
			return
		}
		s.update(func(h *history) { h.restarts++ })
	}
}

func (s *supervisor) runOnSchedule(ctx context.Context) {
	for {
		scheduled, cancel := context.WithCancel(ctx)
		s.update(func(*history) { s.reschedule = cancel })
		s.followSchedule(ctx, scheduled)
		rescheduled := scheduled.Err() != nil && ctx.Err() == nil
		cancel()
		if !rescheduled {
			return
		}
		s.handled = wallClock()
	}
}

// followSchedule starts runs until scheduled ends. Only the end of ctx interrupts a run.
func (s *supervisor) followSchedule(ctx, scheduled context.Context) {
	t := s.task()
	plan, err := parseSchedule(t.cron, t.timezone)
	if err != nil { // the time zone was removed after the file was read
		s.finishRun(time.Now(), err)
		return
	}
	times := timetable{plan: plan, now: wallClock, done: s.handled, loop: s.loop}
	defer func() { s.handled = times.done }()
	waiting := func(next time.Time) {
		s.update(func(h *history) {
			h.nextRun = next
			h.expect(next)
		})
	}
	skipped := func(due time.Time) {
		s.log.Warn().Time("scheduled", due).Msg("skipping a run: the host was asleep, or its clock was set forward")
	}
	for {
		due := times.wait(scheduled, waiting, skipped)
		if due.IsZero() {
			return
		}
		waiting(plan.next(wallClock()))
		began := time.Now()
		s.running.Lock()
		err := s.runOnce(ctx, s.task(), due)
		if ctx.Err() != nil {
			// It may not have begun, so a successor offers it again.
			s.running.Unlock()
			return
		}
		s.finishRun(due, err)
		s.running.Unlock()
		if times.finished(due, time.Since(began)) {
			s.log.Warn().Time("scheduled", plan.next(due)).Msg("skipping a run on this host: the previous one was still going")
		}
	}
}

func (s *supervisor) finishRun(due time.Time, err error) {
	failure := ""
	if err != nil {
		failure = fmt.Sprintf("the run of %s failed: %v", due.Format(time.DateTime), err)
		s.log.Error().Err(err).Time("scheduled", due).Msg("the job has failed")
	}
	s.update(func(h *history) {
		h.started, h.failure, h.failed = time.Time{}, failure, due
		if err == nil && !h.due.After(due) {
			h.due = h.nextRun
		}
	})
}

// runOnce runs one process. Its error includes the last lines of output, which usually say why.
func (s *supervisor) runOnce(ctx context.Context, t *Task, due time.Time) error {
	s.update(func(h *history) { h.started, h.tail = time.Now(), [2]string{} })
	err := s.opts.run(ctx, t, due, s.print, s.report, s.stored)
	s.update(func(h *history) {
		h.note(Report{}, time.Now())
		if h.cause = "exit status 0"; err != nil {
			h.cause = err.Error()
		}
		if err != nil && h.tail[1] != "" {
			err = fmt.Errorf("%w (%s)", err, strings.TrimPrefix(fmt.Sprintf("%.200s; %.200s", h.tail[0], h.tail[1]), "; "))
		}
	})
	return err
}

// print blocks like the task's own write to the journal would, so no output is dropped.
func (s *supervisor) print(line string) {
	if line != "" {
		s.update(func(h *history) { h.tail = [2]string{h.tail[1], line} })
	}
	_, _ = io.WriteString(s.output, daemonlog.Relay(s.output, s.task().name+": ", line)) // there is nowhere to report a broken log
}

func (s *supervisor) report(r Report) {
	news := false
	s.update(func(h *history) {
		news = r.Problem != "" && h.reported == ""
		h.note(r, time.Now())
	})
	if news {
		s.log.Warn().Str("problem", r.Problem).Msg("the task has a problem")
	}
}

func (s *supervisor) stored(err error) {
	unsaved, news := "", false
	if err != nil {
		unsaved = "cannot save its position, so a restart would miss or repeat events: " + err.Error()
	}
	s.update(func(h *history) {
		news = err != nil && h.unsaved == ""
		h.unsaved = unsaved
	})
	if news {
		s.log.Warn().Str("problem", unsaved).Msg("the task has a problem")
	}
}
