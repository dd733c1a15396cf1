//go:build unix

package tasks

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The true time starts at midnight and is followed for 25 minutes. The clock is corrected after 5.
func TestTimetable(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for why, c := range map[string]struct {
		cron        string
		wrong, took time.Duration
		want        string // scheduled time @ true time of the start
	}{
		"a start just after a run's time": {"59 59 23 * * *", 0, 0, "23:59:59@00:00:00"},
		"a start long after it":           {"54 23 * * *", 0, 0, ""},
		"a month ahead":                   {"10,20 0 * * *", month, 0, "00:10:00@00:10:00 00:20:00@00:20:00"},
		"a month ahead, with a run":       {"2,20 0 * * *", month, 0, "00:02:00@00:02:00 00:20:00@00:20:00"},
		"set back during a run":           {"4,20 0 * * *", month, 2 * time.Minute, "00:04:00@00:04:00 00:20:00@00:20:00"},
		"ahead by less than a period":     {"10 0 * * *", 8 * time.Minute, 0, "00:10:00@00:02:00 00:10:00@00:10:00"},
		"a month behind":                  {"10 0 * * *", -month, 0, "00:10:00@00:10:00"},
		"a late run skips nothing":        {"6,16,56 * * * *", 0, 8 * time.Minute, "23:56:00@00:00:00 00:06:00@00:08:00 00:16:00@00:16:00"},
		"a long run skips the next":       {"1,11,21 * * * *", 0, 11 * time.Minute, "00:01:00@00:01:00 00:21:00@00:21:00"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 25*time.Minute)
			defer cancel()
			var wrong atomic.Int64
			wrong.Store(int64(c.wrong))
			time.AfterFunc(5*time.Minute, func() { wrong.Store(0) })
			plan, _ := parseSchedule(c.cron, "UTC")
			times := timetable{plan: plan, now: func() time.Time { return wallClock().Add(time.Duration(wrong.Load())) }}
			times.done = times.now().Add(-catchUp)
			var runs []string
			for ignore := func(time.Time) {}; ; {
				due := times.wait(ctx, ignore, ignore)
				if due.IsZero() {
					break
				}
				runs = append(runs, due.Format(time.TimeOnly)+"@"+time.Now().UTC().Format(time.TimeOnly))
				time.Sleep(c.took)
				times.finished(due, c.took)
			}
			if got := strings.Join(runs, " "); got != c.want {
				t.Errorf("%s: got %q, want %q", why, got, c.want)
			}
		})
	}
}
