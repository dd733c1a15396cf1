//go:build linux

package main

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"time"
)

// kindStarved records that since the previous such event, processes waited for a CPU for Value nanoseconds.
const kindStarved = "starved"

// favor gives a process's session three times the CPU weight of the others. All hosts and their clients share the
// machine's cores, and an agent needs far more than a client. With equal shares, a saturated machine stalls agents for
// longer than a lease of 1 s allows, although no fault is in effect. A nice value counts only within a session.
func favor(pid int) {
	// The process may have exited, and not every kernel groups sessions.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/autogroup", pid), []byte("-5"), 0)
}

// recordStarvation measures how busy the machine is, so that checkers can tell a slow machine from a slow product.
// Without the kernel's pressure information, it sees only the pauses of the harness itself.
func recordStarvation() {
	const every = 250 * time.Millisecond
	pattern := regexp.MustCompile(`some .* total=(\d+)`)
	waited := func() time.Duration {
		text, _ := os.ReadFile("/proc/pressure/cpu")
		if m := pattern.FindSubmatch(text); m != nil {
			microseconds, _ := strconv.ParseInt(string(m[1]), 10, 64)
			return time.Duration(microseconds) * time.Microsecond
		}
		return 0
	}
	for at, total := now(), waited(); ; {
		time.Sleep(every)
		lastAt, lastTotal := at, total
		at, total = now(), waited()
		record(event{Kind: kindStarved, Value: uint64(max(total-lastTotal, at-lastAt-every, 0))})
	}
}

// deadline returns when a limit that begins with the first event expires. Time in which processes waited for a CPU
// counts a third, so a saturated machine triples the limit, or adds a minute if that is less.
func (h history) deadline(limit time.Duration) time.Duration {
	end := h[0].At + limit
	for _, e := range h {
		if starved := time.Duration(e.Value); e.Kind == kindStarved && e.At-starved < end {
			end += starved * 2 / 3
		}
	}
	return min(end, h[0].At+limit+time.Minute)
}

// outlasts reports whether the deadline has passed for good. Until the next measurement, it could still be extended.
func (h history) outlasts(limit time.Duration) bool {
	last := h.last(kindStarved, "")
	if last.Kind == "" {
		last = h[len(h)-1]
	}
	return last.At > h.deadline(limit)
}

// limitedTo returns the events up to the deadline.
func (h history) limitedTo(limit time.Duration) history {
	end := h.deadline(limit)
	return h.until(func(e event) bool { return e.At > end })
}

// starvedBefore returns how long processes waited for a CPU in the span before the last event.
func (h history) starvedBefore(span time.Duration) (total time.Duration) {
	for i := len(h) - 1; i >= 0 && h[i].At > h[len(h)-1].At-span; i-- {
		if h[i].Kind == kindStarved {
			total += time.Duration(h[i].Value)
		}
	}
	return total
}
