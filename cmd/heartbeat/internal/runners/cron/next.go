package cron

import "time"

const (
	minute = 60
	hour   = 60 * minute
	day    = 24 * hour
	// horizon exceeds the longest gap between runs: February 29 can miss a weekday for 40 years.
	horizon = 41 * 366 * day
	// correction is the size from which cron takes a change of the clock for a correction, and does not compensate.
	correction = 3 * hour
)

// Next returns the first run after t, in t's time zone. It returns the zero time if no date matches.
//
// A schedule with a fixed minute and hour does not run again in a time that the zone repeats. If the zone skips its
// time, it runs when that time would have come without the change. Other schedules follow the clock.
func (s Schedule) Next(t time.Time) time.Time {
	zone := t.Location()
	for from, limit := t.Unix()+1, t.Unix()+horizon; from < limit; {
		p := periodAt(time.Unix(from, 0).In(zone))
		end := min(p.end, limit)
		if s.fixed && p.jump < 0 && -p.jump <= correction {
			from = max(from, p.start-p.jump)
		}
		run := s.first(from, end, p.offset)
		if s.fixed && p.jump < correction {
			run = min(run, s.makeUp(from, p))
		}
		if run < end {
			return time.Unix(run, 0).In(zone)
		}
		from = end
	}
	return time.Time{}
}

// makeUp returns the first run at or after from that replaces a time which the start of p skipped, or the end of p.
// Cron makes up all runs at the change. Releases must agree on a run's time, which identifies it, so that is done only
// for a run that would otherwise coincide with a regular one.
func (s Schedule) makeUp(from int64, p period) int64 {
	run, end, before := p.end, p.start+p.jump, p.offset-p.jump
	for at := s.first(from, end, before); at < end; at = s.first(at+1, end, before) {
		if from == p.start && s.first(at, at+1, p.offset) == at {
			return p.start
		}
		run = min(run, at)
	}
	return run
}

// period is a span of Unix times in which a zone has one offset. At its start, the clock moved by jump seconds.
type period struct{ start, end, offset, jump int64 }

func periodAt(t time.Time) period {
	start, end := t.ZoneBounds()
	_, offset := t.Zone()
	p := period{start: start.Unix(), end: end.Unix(), offset: int64(offset)}
	if !start.IsZero() {
		_, before := start.Add(-time.Second).Zone()
		p.jump = int64(offset - before)
	}
	if end.IsZero() {
		p.end = t.Unix() + horizon
	} else if !end.After(t) { // past the zone's table of transitions, Go ends a leap year's last period a day early
		p.end = t.Unix() + hour
	}
	return p
}

// first returns the first Unix time in [from, end) that matches on a clock with the given offset, or end.
func (s Schedule) first(from, end, offset int64) int64 {
	for from < end {
		clock := time.Unix(from+offset, 0).UTC()
		h, m, sec := clock.Clock()
		switch {
		case !s.matchesDate(clock):
			from += int64(day - h*hour - m*minute - sec)
		case !s.hour.has(h):
			from += int64(hour - m*minute - sec)
		case !s.minute.has(m):
			from += int64(minute - sec)
		case !s.second.has(sec):
			from++
		default:
			return from
		}
	}
	return end
}

func (s Schedule) matchesDate(t time.Time) bool {
	_, month, date := t.Date()
	byDate, byWeekday := s.day.has(date), s.weekday.has(int(t.Weekday()))
	return s.month.has(int(month)) && (byDate && byWeekday || s.eitherDay && (byDate || byWeekday))
}
