package report

import (
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// disseminationOf adds up the finished runs.
func disseminationOf(r *result.Result) (sum oracle.Dissemination) {
	for i := range r.Runs {
		if d := &r.Runs[i].Dissemination; r.Runs[i].BrokenOff == "" {
			sum.Suspicions += d.Suspicions
			sum.Refuted += d.Refuted
			sum.Failed += d.Failed
			sum.Times = append(sum.Times, d.Times...)
		}
	}
	return sum
}

// reachedAll says how many suspicions the time of dissemination stands for, unless that is all of them.
func reachedAll(r *result.Result) string {
	if d := disseminationOf(r); len(d.Times) < d.Suspicions {
		return fmt.Sprintf(" in %s/%s", count(len(d.Times)), many(d.Suspicions, "case"))
	}
	return ""
}

// briefSpan is span for times that are usually below a second.
func briefSpan(n oracle.Number) string {
	switch {
	case n >= 1:
		return span(n)
	case n < 0.001:
		return "<1ms"
	}
	return fmt.Sprintf("%.0fms", 1000*float64(n))
}

// suspicionsText sums up the suspicions of all runs. It is empty without any. The speed of dissemination needs details
// unless it stands for all suspicions.
func suspicionsText(r *result.Result, details bool) string {
	d := disseminationOf(r)
	if d.Suspicions == 0 {
		return ""
	}
	p := phrases{many(d.Suspicions, "suspicion")}
	p.add(d.Refuted > 0, ", %s refuted", count(d.Refuted))
	after, reached := median("dissemination")(r)
	who := "all nodes"
	if len(d.Times) < d.Suspicions {
		if !details {
			return strings.Join(p, "")
		}
		who = count(len(d.Times)) + " reached all nodes, which"
	}
	p.add(reached, "; %s know after %s", who, briefSpan(after))
	p.add(len(d.Times) > 1, " (median)")
	return strings.Join(p, "")
}

// seenLate reports whether a node's suspicions show only in the packets that it sends.
func seenLate(r *result.Result) bool {
	return r.Engine == virtualEngine && scenario.IsLibrary(r.Scenario.Detector)
}

const seenLateNote = "memberlist's suspicions are seen up to one gossip interval late."

// toldRun returns the run whose suspicion is shown: that of the timeline, or else the first that has one, or nil.
func toldRun(r *result.Result) (told *oracle.RunResult) {
	for i := range r.Runs {
		run := &r.Runs[i]
		worst := r.Timeline != nil && run.Seed == r.Timeline.Seed
		if run.Suspicion != nil && (told == nil || worst) {
			told = run
		}
	}
	return told
}

// suspicion adds the story and the picture of one suspicion.
func (p *page) suspicion(r *result.Result) {
	run := toldRun(r)
	if run == nil {
		return
	}
	s := run.Suspicion
	whole := chart{Title: "How each node lists " + s.Subject, X: axis{Label: "seconds", Fit: true}, Lanes: s.Views, Lines: []series{}}
	for _, step := range s.Steps {
		if !slices.Contains([]string{"testimony", "group", "repair"}, step.Kind) {
			whole.Marks = append(whole.Marks, mark{float64(step.At), step.Kind})
		}
	}
	for _, share := range s.Shares {
		whole.Title = "Share of the running nodes that have listed " + s.Subject + " in each state"
		whole.Y.Percent = true
		whole.Lines = append(whole.Lines, shareSeries(share, 0, 1))
	}
	var parts []part
	if len(s.Shares) > 0 && len(s.Shares[0].Points) > 1 { // on the scale of the whole, dissemination is one jump
		parts = append(parts, p.chart("dissemination", chart{
			Title: "Dissemination: the share of the running nodes that know the suspicion",
			X:     axis{Label: "milliseconds since the accusation"}, Y: axis{Percent: true},
			Lines: []series{shareSeries(s.Shares[0], s.Shares[0].Points[0][0], 1000)},
		}))
	}
	parts = append(parts, p.chart("suspicion", whole), part{Pre: s.String()})
	var notes phrases
	notes.add(disseminationOf(r).Suspicions > 1, "In all runs: %s.", suspicionsText(r, true))
	notes.add(seenLate(r), seenLateNote)
	parts = append(parts, part{Text: strings.Join(notes, " ")})
	title := fmt.Sprintf("One suspicion, in seed %d", run.Seed)
	p.Sections = append(p.Sections, section{ID: "suspicion", Title: title, Parts: parts, Open: true})
}

func shareSeries(share oracle.SuspicionShare, origin, perSecond oracle.Number) series {
	line := series{Name: share.State, Step: true, Points: []point{}}
	for _, p := range share.Points {
		line.Points = append(line.Points, point{(p[0] - origin) * perSecond, p[1]})
	}
	return line
}
