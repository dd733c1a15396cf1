package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

// difference is one metric in which an arm differs from the first.
type difference struct {
	title, was, is string
	// kind is good, bad or empty, and word says that in a table.
	kind, word string
	// lean is the sign of a change in verdicts or their speed, significant or not.
	lean int
}

const wordDifferent = "different"

// armName names an arm in a sentence.
func armName(a *result.Arm) string {
	if a.Label == "as it is" {
		return "the unchanged scenario"
	}
	return a.Label
}

// headline is a metric that decides whether an arm is better. Less is better for all of them.
type headline struct {
	row   string
	title string
	unit  string
	// count is set for a share of runs. It names the row that counts the events.
	count string
	// minor marks the forerunners of false positives.
	minor bool
}

const (
	packetsTitle    = "packets/s per node"
	suspicionsTitle = "false suspicions per run"
)

var headlines = []headline{
	{row: "runs_with_false_death", title: "runs with a false positive", count: "false_alarms"},
	{row: "runs_with_undetected_crash", title: "runs that missed a crash", count: "undetected"},
	{row: "runs_not_settled", title: "runs that did not converge", count: "runs_not_settled"},
	{row: "false_alarms", title: "false positives per run"},
	{row: "brief_outage_verdicts", title: "brief-outage verdicts per run"},
	{row: "process_detection_p50", title: "killed process failed after", unit: "s"},
	{row: "host_detection_p50", title: "dead host failed after", unit: "s"},
	{row: "justified", title: "justified verdicts per run"},
	{row: "recovery_max", title: "back after a repair, slowest", unit: "s"},
	{row: "needless_withdrawals", title: "needless withdrawals per run", minor: true},
	{row: "false_suspicions", title: suspicionsTitle, minor: true},
	{row: "packets_out", title: packetsTitle},
	{row: "wire_bytes_out", title: "bytes/s per node"},
}

// negligible is the relative change below which even a significant difference is not worth a row.
const negligible = 0.05

// differences returns the headline metrics in which arm b differs from a. Differences in wrong results are listed even
// if they may be chance.
func differences(a, b *result.Arm, c *oracle.Comparison) (found []difference) {
	rowOf := func(name string) oracle.Row {
		row, _ := find(c.Rows, name, func(r *oracle.Row) string { return r.Name })
		return row
	}
	alarms := rowOf("false_alarms")
	fewer, more := alarms.Real && alarms.B < alarms.A, alarms.Real && alarms.B > alarms.A
	for _, h := range headlines {
		row := rowOf(h.row)
		switch {
		case math.Abs(float64(row.B-row.A)) <= negligible*float64(max(row.A, row.B)):
			continue
		case h.row == "false_suspicions" && fewNote(c) != "": // they come in bursts, whose size a few seeds cannot show
			continue
		case h.minor && (fewer || more) && fewer == (row.B < row.A): // false positives say it
			continue
		case h.row == "wire_bytes_out" && slices.ContainsFunc(found, func(d difference) bool {
			return d.title == packetsTitle && (d.kind == "good") == (row.B < row.A)
		}):
			continue
		case h.row == "false_alarms" && min(row.A, row.B) == 0: // the share of runs says it
			continue
		case h.row == "justified" && row.Change == rowOf("brief_outage_verdicts").Change:
			continue
		case h.row == "runs_not_settled" && row.Change == rowOf("runs_with_undetected_crash").Change:
			continue
		case h.unit != "" && (row.A >= a.Result.Scenario.End || row.B >= b.Result.Scenario.End):
			continue // it did not happen within the run, as a share of runs says
		}
		was, is := figure(row.A)+h.unit, figure(row.B)+h.unit
		if h.count != "" {
			was, is = runCount(row.A, c.RunsA), runCount(row.B, c.RunsB)
			events := rowOf(h.count)
			row.Real = row.Real || events.Real && (events.B > events.A) == (row.B > row.A)
		}
		f := difference{title: h.title, was: was, is: is}
		switch {
		case row.Real && h.row == "justified": // a lasting partition calls for verdicts, and a short one does not
			f.word = wordDifferent
		case row.Real && row.B < row.A:
			f.kind, f.word = "good", "better"
		case row.Real:
			f.kind, f.word = "bad", "worse"
		case h.count != "", h.row == "brief_outage_verdicts",
			h.row == "host_detection_p50" && max(row.A, row.B) > 1.25*min(row.A, row.B):
			f.word = "may be chance"
		default:
			continue
		}
		// Every setting of a timeout trades these against each other.
		if h.row == "host_detection_p50" || h.row == "justified" || h.count != "" {
			f.lean = cmp.Compare(row.B, row.A)
		}
		found = append(found, f)
	}
	return found
}

// armDifferences returns how arm i+1 differs from the first, including the verdicts in the added faults.
func armDifferences(c *result.Comparison, i int) []difference {
	a, b := c.Arms[0], c.Arms[i+1]
	found := differences(&a, &b, &c.Against[i])
	if i >= len(c.AgainstExtra) {
		return found
	}
	a.Result, b.Result = a.Extra, b.Extra
	for _, f := range differences(&a, &b, &c.AgainstExtra[i]) {
		if f.lean != 0 {
			f.title += " (+)"
			found = append(found, f)
		}
	}
	return found
}

// runCount writes a share of runs as a count.
func runCount(share oracle.Number, runs int) string {
	return fmt.Sprintf("%.0f/%d", float64(share)*float64(runs), runs)
}

// direction says how a row of a comparison has changed, and whether that is good or bad.
func direction(r *oracle.Row) (word, kind string) {
	change := cmp.Or(r.Change, r.B-r.A)
	switch {
	case !r.Real:
		return "not significant", "dim"
	case r.Name == "justified": // a lasting partition calls for verdicts, and a brief one does not
		return "significant", ""
	case change < 0:
		return "better", "good"
	}
	return "worse", "bad"
}

// sweepBanner says for which values the expectations hold. Values at which running nodes fail are named apart, because
// an expectation can hold only because a worse fault justifies the verdicts.
func sweepBanner(s *result.Sweep) *banner {
	var holding, failing, evicting, idle []string
	var results []*result.Result
	testedPoints := 0
	for _, p := range s.Points {
		results = append(results, p.Result)
		tested := slices.ContainsFunc(p.Result.Checks, func(c oracle.Outcome) bool { return !c.Untested })
		if tested {
			testedPoints++
		}
		switch {
		case p.Result.Partial:
		case !p.Result.Holds():
			failing = append(failing, p.Label)
		case runningVerdicts(p.Result) > 0:
			evicting = append(evicting, p.Label)
		case !tested:
			idle = append(idle, p.Label)
		default:
			holding = append(holding, p.Label)
		}
	}
	b := &banner{Kind: "warn", Word: "holds"}
	var parts []string
	add := func(format string, labels []string) {
		if len(labels) > 0 {
			parts = append(parts, fmt.Sprintf(format, labelList(labels)))
		}
	}
	switch {
	case len(holding) == len(s.Points):
		b.Kind = "good"
		add("with every value: %s", holding)
	case len(holding) > 0:
		add("with %s", holding)
		add("not with %s", failing)
	case len(failing) > 0:
		b.Kind, b.Word = "bad", "does not hold"
		add("with %s", failing)
	case testedPoints == len(s.Points):
		parts, evicting = []string{"with every value: " + labelList(evicting), "running nodes are declared failed with each"}, nil
	default:
		b.Word = "done"
	}
	if missed := missedMeasures(results...); len(missed) > 0 {
		parts[len(parts)-1] += " (" + strings.Join(missed, ", ") + ")"
	}
	add("with %s, no running node is declared failed, but no expectation is tested", idle)
	add("with %s, running nodes are declared failed, although no expectation fails", evicting)
	b.Text = strings.Join(parts, "; ")
	if s.Partial {
		return &banner{Kind: "warn", Word: "partial", Text: "interrupted; so far " + b.Word + " " + b.Text}
	}
	return b
}

// labelList joins the first labels, and names a single parameter only once.
func labelList(labels []string) string {
	const most = 8
	shown := slices.Clone(labels[:min(len(labels), most)])
	for i := 1; i < len(shown); i++ {
		if strings.Count(shown[i], "=") == 1 {
			_, shown[i], _ = strings.Cut(shown[i], "=")
		}
	}
	if len(labels) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), len(labels)-most)
	}
	return strings.Join(shown, ", ")
}

// flatness is the ratio between the largest and the smallest load up to which it is called flat.
const flatness = 1.25

// loadBanner says whether load grows with the cluster.
func loadBanner(c *result.LoadCurve) *banner {
	points := slices.DeleteFunc(slices.Clone(c.Points), func(p result.LoadPoint) bool { return p.Seeds == 0 })
	if len(points) < 2 {
		return &banner{Kind: "warn", Word: "inconclusive", Text: "measure at least two cluster sizes to see a trend"}
	}
	first, last := points[0], points[len(points)-1]
	var packets, bytes oracle.Number
	for _, p := range points {
		packets, bytes = max(packets, p.MessagesPerNode), max(bytes, oracle.WireBytes(p.UDP, p.TCP))
	}
	b := &banner{Kind: "good", Word: "load per node is flat", Text: fmt.Sprintf(
		"%s packets (%s bytes) per second at %d nodes and %s (%s bytes) at %d, where all-to-all heartbeats need %s packets",
		figure(first.MessagesPerNode), figure(oracle.WireBytes(first.UDP, first.TCP)), first.Nodes,
		figure(last.MessagesPerNode), figure(oracle.WireBytes(last.UDP, last.TCP)), last.Nodes, figure(last.AllToAll))}
	switch {
	case packets > flatness*first.MessagesPerNode:
		b.Kind, b.Word = "warn", "load per node grows"
	case bytes > flatness*oracle.WireBytes(first.UDP, first.TCP):
		b.Kind, b.Word = "warn", "packets per node are flat, but bytes grow"
	}
	if c.Partial {
		b.Kind, b.Text = "warn", b.Text+" (interrupted)"
	}
	return b
}
