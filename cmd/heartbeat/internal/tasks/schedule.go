package tasks

import (
	"context"
	"fmt"
	"time"

	"heartbeat/cmd/heartbeat/internal/cron"
)

// schedule is a cron expression in a time zone.
type schedule struct {
	spec cron.Schedule
	zone *time.Location
}

// parseSchedule uses the host's time zone if timezone is empty.
func parseSchedule(expression, timezone string) (s schedule, err error) {
	s.zone = time.Local
	if s.spec, err = cron.Parse(expression); err != nil {
		return s, err
	}
	if timezone != "" {
		if s.zone, err = time.LoadLocation(timezone); err != nil {
			return s, fmt.Errorf("%w: use a name such as Europe/Berlin or UTC, and install tzdata", err)
		}
	}
	if s.next(time.Now()).IsZero() {
		return s, fmt.Errorf("%q never matches a date", expression)
	}
	return s, nil
}

// next returns the first scheduled time after t.
func (s schedule) next(t time.Time) time.Time { return s.spec.Next(t.In(s.zone)) }

// Upcoming is a job's next runs, in its time zone.
type Upcoming struct {
	Job  string
	Runs []time.Time
}

// Upcoming returns the first n runs after now of each job.
func (d Declarations) Upcoming(now time.Time, n int) (jobs []Upcoming) {
	for _, t := range d.Tasks {
		s, err := parseSchedule(t.cron, t.timezone)
		if err != nil { // not a job
			continue
		}
		u := Upcoming{Job: t.name}
		for at := s.next(now); !at.IsZero() && len(u.Runs) < n; at = s.next(at) {
			u.Runs = append(u.Runs, at)
		}
		jobs = append(jobs, u)
	}
	return jobs
}

// latest returns the last scheduled time from due to now, or zero if that is more than maxLate ago.
func (s schedule) latest(due, now time.Time) (latest time.Time) {
	if oldest := now.Add(-maxLate); due.Before(oldest) {
		due = s.next(oldest)
	}
	for ; !due.IsZero() && !due.After(now); due = s.next(due) {
		latest = due
	}
	return latest
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
