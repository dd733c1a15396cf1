package report

import (
	"fmt"

	"heartbeat/simulator/oracle"
)

// releases adds up the releases of the finished runs with sessions, and counts those runs.
func releases(runs []oracle.RunResult) (all oracle.Released, measured int) {
	for i := range runs {
		r := runs[i].Sessions
		if r == nil || runs[i].BrokenOff != "" {
			continue
		}
		measured++
		all.Lost, all.Never, all.Again = all.Lost+r.Lost, all.Never+r.Never, all.Again+r.Again
		all.Wrong, all.Unavoidable = all.Wrong+r.Wrong, all.Unavoidable+r.Unavoidable
		if r.Never < r.Lost {
			all.Slowest = max(all.Slowest, r.Slowest)
		}
	}
	return all, measured
}

// sessions shows all releases, including those that no expectation forbids.
func (s *sheet) sessions(runs []oracle.RunResult) {
	all, measured := releases(runs)
	if measured == 0 {
		return
	}
	s.line()
	s.line(s.paint(styleDim, "SESSIONS RELEASED in "+many(measured, "run")))
	if all.Lost > 0 {
		text := fmt.Sprintf("of failed hosts:       %s of %s", count(all.Lost-all.Never), count(all.Lost))
		if all.Never < all.Lost {
			text += fmt.Sprintf(" within %s, %s more than once", span(all.Slowest), count(all.Again))
		}
		s.words(0, nil, text)
	}
	text := fmt.Sprintf("of connected clients:  %s wrong", count(all.Wrong))
	if all.Unavoidable > 0 {
		text += fmt.Sprintf(", %s unavoidable (node cut off, paused or down)", count(all.Unavoidable))
	}
	s.words(0, nil, text)
}
