package oracle

import (
	"fmt"
	"strings"
	"time"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/scenario"
)

// brief words an expectation for a report's first screen. It is empty if the full text will do. That text cannot
// change, because it names JUnit's test case.
func brief(e *scenario.Expectation) string {
	switch {
	case e.Detected != nil:
		return briefDetected(e.Detected)
	case e.Converged != nil:
		return "all member lists are right within " + seconds(e.Converged.Within).String() + " of the last step"
	case e.Joined != nil:
		return "all nodes have joined within " + seconds(e.Joined.Within).String()
	case e.BriefOutages != nil && e.BriefOutages.Max == 0:
		return "no node is declared failed for a brief outage"
	case e.Justified != nil && e.Justified.Max == nil:
		return "cut-off nodes are declared failed at least " + words.Count(e.Justified.Min, "time") + " per run"
	case e.Misrouted != nil:
		return "a bad instance of " + e.Misrouted.Service + " is dropped " + limits(0, e.Misrouted.P99, e.Misrouted.Max)
	case e.Missing != nil:
		return "a good instance of " + e.Missing.Service + " is listed " + limits(0, e.Missing.P99, e.Missing.Max)
	case e.Unheld != nil:
		return e.Unheld.Lead + " has a leader again " + limits(0, e.Unheld.P99, e.Unheld.Max)
	case e.Released != nil:
		return briefReleased(e.Released)
	}
	return ""
}

func briefDetected(d *scenario.Detected) string {
	subject := d.Nodes.String()
	if d.Nodes.Pick == scenario.PickAll || d.Nodes.IsZero() {
		subject = "each dead node"
	}
	observers := "all nodes declare "
	switch d.By {
	case scenario.First:
		observers = "some node declares "
	case scenario.Majority:
		observers = "most nodes declare "
	}
	return observers + subject + " failed " + limits(d.P50, d.P99, d.Max)
}

func briefReleased(r *scenario.Released) string {
	text := "a failed host's sessions are released within " + seconds(r.Within).String()
	if r.By == scenario.ReleasedByOne {
		text += ", once"
	}
	switch {
	case r.Wrong == nil:
		return text
	case *r.Wrong == 0:
		return text + "; no wrong release"
	}
	return text + "; at most " + words.Count(*r.Wrong, "wrong release")
}

// limits words the bounds of a time, of which 0 is none.
func limits(p50, p99, most time.Duration) string {
	var parts []string
	add := func(bound time.Duration, cases string) {
		if bound > 0 {
			parts = append(parts, fmt.Sprintf("within %s%s", seconds(bound), cases))
		}
	}
	add(p50, " in half of the cases")
	add(p99, " in 99% of cases")
	add(most, "")
	return strings.Join(parts, ", ")
}
