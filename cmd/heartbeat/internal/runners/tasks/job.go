package tasks

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"heartbeat/gossip/httpapi"
)

const (
	// startGrace is how long a run may take to start before the job is overdue, unless its own flags delay it.
	startGrace = 30 * time.Second
	// consultAfter is how long after a run's time the runner asks the voters whether another host has started it.
	consultAfter = 10 * time.Second
	// manualPrefix begins the ID of a run that an operator has started. The rest is the time of the request.
	manualPrefix = "manual-"
)

// flag returns the value of one of the task's flags, or "".
func (t *Task) flag(name string) string {
	for _, flag := range t.flags {
		if value, ok := strings.CutPrefix(flag, "--"+name+"="); ok {
			return value
		}
	}
	return ""
}

func (t *Task) startGrace() time.Duration {
	wait, _ := time.ParseDuration(t.flag("wait")) // 0 without the flag
	lease, _ := time.ParseDuration(t.flag("lease"))
	return startGrace + wait + 2*lease
}

// needsRecord reports whether the voters' record could change what this host believes about a job.
func (h *history) needsRecord(now time.Time) bool {
	return !h.consulted || h.failure != "" || !h.due.IsZero() && now.Sub(h.due) > consultAfter
}

// consult compares this host's view of a job with its last run on any host, which is nil if there was none.
func (h *history) consult(plan schedule, run *httpapi.LeadRun) {
	first := !h.consulted
	if h.consulted = true; run == nil || run.Started == nil {
		return
	}
	covers := func(due time.Time) bool { return due.Sub(*run.Started) <= 2*time.Second }
	if run.State == httpapi.RunSucceeded && covers(h.failed) {
		h.failure = ""
	}
	if !h.due.IsZero() && covers(h.due) {
		h.due = plan.next(later(h.due, *run.Started))
	}
	// The run after the recorded one may have been missed while this runner was down. The recorded limit tells whether
	// that run had the same schedule.
	at, err := time.Parse(time.RFC3339, strings.TrimPrefix(run.ID, manualPrefix))
	limit := time.Duration(run.OverdueMS * float64(time.Millisecond))
	if next := plan.next(at); first && err == nil && (limit-overdueMargin-next.Sub(at)).Abs() < time.Second {
		h.expect(plan.next(later(at, *run.Started)))
	}
}

// expect notes a scheduled time, unless an earlier one is still open.
func (h *history) expect(due time.Time) {
	if h.due.IsZero() || !due.IsZero() && due.Before(h.due) {
		h.due = due
	}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// RunResult is the end of a run that an operator has started.
type RunResult struct {
	Error string `json:"error,omitempty"` // empty if it succeeded
}

// runNow runs a job once outside its schedule, and waits for its end.
func (s *supervisor) runNow() (RunResult, error) {
	if !s.running.TryLock() {
		return RunResult{}, fmt.Errorf("a run of %s is in progress on this host", s.task().name)
	}
	defer s.running.Unlock()
	if s.ctx.Err() != nil {
		return RunResult{}, errors.New("the task is being stopped")
	}
	s.log.Info().Msg("running the job on request")
	now := wallClock().Truncate(time.Microsecond) // no other request has the same ID
	manual := *s.task()
	manual.runPrefix = manualPrefix
	err := s.runOnce(s.ctx, &manual, now)
	if s.finishRun(now, err); err != nil {
		return RunResult{Error: err.Error()}, nil
	}
	return RunResult{}, nil
}

func (r *runner) startJob(_ context.Context, name string) (any, error) {
	s, err := r.find(name)
	if err != nil {
		return nil, err
	}
	if s.task().kind != job {
		return nil, fmt.Errorf("%s is a %s, not a job; to restart it, run heartbeat tasks restart %[1]s", name, s.task().kind.name)
	}
	return s.runNow()
}
