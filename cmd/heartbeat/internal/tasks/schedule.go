package tasks

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	cron "github.com/netresearch/go-cron"
)

// schedule is a cron expression in a time zone.
type schedule struct {
	spec *cron.SpecSchedule
	zone *time.Location
}

// DowOrDom is crontab's rule: a day matches if either of two restricted day fields does.
var cronParser = cron.MustNewParser(cron.SecondOptional | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow |
	cron.Descriptor | cron.DowOrDom)

// parseSchedule uses the host's time zone if timezone is empty.
func parseSchedule(expression, timezone string) (schedule, error) {
	s := schedule{zone: time.Local}
	if strings.Contains(expression, "TZ=") {
		return s, errors.New("give the time zone with the key timezone")
	}
	parsed, err := cronParser.Parse(strings.ToLower(strings.TrimSpace(expression)))
	if err != nil {
		return s, fmt.Errorf(`%q is not a cron expression such as "0 2 * * *": %w`, expression, err)
	}
	var ok bool
	if s.spec, ok = parsed.(*cron.SpecSchedule); !ok {
		return s, fmt.Errorf(`%q does not give all hosts the same times: use an expression such as "*/5 * * * *"`, expression)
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

// next returns the first scheduled time after t. As in cron, a job with fixed hours does not run again in the hour that
// the end of daylight saving time repeats.
func (s schedule) next(t time.Time) time.Time {
	const everyHour = 1<<24 - 1
	t = s.spec.Next(t.In(s.zone))
	for !t.IsZero() && s.spec.Hour&everyHour != everyHour && repeated(t) {
		t = s.spec.Next(t)
	}
	return t
}

// repeated reports whether the clock has shown t's time of day before, because it was set back.
func repeated(t time.Time) bool {
	start, _ := t.ZoneBounds()
	if start.IsZero() {
		return false
	}
	_, before := start.Add(-time.Second).Zone()
	_, after := t.Zone()
	return t.Sub(start) < time.Duration(before-after)*time.Second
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
