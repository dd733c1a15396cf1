package tasks

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"time"

	"heartbeat/cmd/heartbeat/internal/runners/cron"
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

// SchedulesWithSeconds points out each schedule with six fields, which a stray space also produces.
func (d Declarations) SchedulesWithSeconds() (notes []string) {
	for _, t := range d.Tasks {
		if cron.HasSeconds(t.cron) {
			notes = append(notes, fmt.Sprintf("%s: %s: %q has six fields, so the first is the second, not the minute", t.place, t, t.cron))
		}
	}
	return notes
}

// runTimes is a year and a hash of the schedule's runs in it. Hosts compare it, so the method must not change.
//
// Every hour that has runs has the same minutes and seconds. The hash therefore needs all runs of the first two hours
// only, and the first run of each later one. It includes one run after the year, for a schedule that has none in it.
func (s schedule) runTimes(year int) string {
	start := time.Date(year, time.January, 1, 0, 0, 0, 0, time.UTC)
	hash, end := fnv.New64a(), start.AddDate(1, 0, 0)
	first := s.next(start.Add(-time.Second))
	for at := first; !at.IsZero(); at = s.next(at) {
		hash.Write(binary.BigEndian.AppendUint64(nil, uint64(at.Unix())))
		if !at.Before(end) {
			break
		}
		if at.Sub(first) >= 2*time.Hour {
			at = at.Truncate(time.Hour).Add(time.Hour - time.Second)
		}
	}
	return fmt.Sprintf("%d:%016x", year, hash.Sum64())
}

// zoneName describes the time zone by its offsets in winter and summer, because Go does not know the local one's name.
func (s schedule) zoneName(year int) string {
	in := func(month time.Month) string {
		return time.Date(year, month, 1, 0, 0, 0, 0, s.zone).Format("UTC-07:00")
	}
	if in(time.January) == in(time.July) {
		return in(time.January)
	}
	return in(time.January) + "/" + in(time.July)
}

// timing caches what a job's schedule means on this host.
type timing struct {
	cron, timezone string
	year           int

	runTimes, hostZone string
}

func (c *timing) update(t *Task, year int) {
	if c.cron == t.cron && c.timezone == t.timezone && c.year == year {
		return
	}
	*c = timing{cron: t.cron, timezone: t.timezone, year: year}
	if s, err := parseSchedule(t.cron, t.timezone); err == nil {
		if c.runTimes = s.runTimes(year); t.timezone == "" {
			c.hostZone = s.zoneName(year)
		}
	}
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
