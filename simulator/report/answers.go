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

// finding is one sentence of a conclusion. Kind is good, bad or empty.
type finding struct {
	Kind, Word, Text string
	// lean is the sign of a change in verdicts or their speed, significant or not.
	lean int
}

// armName names an arm in a sentence.
func armName(a *result.Arm) string {
	if a.Label == "as it is" {
		return "the unchanged scenario"
	}
	return a.Label
}

// headline is a metric that decides whether an arm is better. Less is better for all of them.
type headline struct {
	row      string
	sentence string // with the value as its argument
	unit     string
	// count is set for a share of runs. It names the row that counts the events.
	count string
}

var headlines = []headline{
	{row: "runs_with_false_death", sentence: "%s had a false positive", count: "false_alarms"},
	{row: "runs_with_undetected_crash", sentence: "%s missed a crash", count: "undetected"},
	{row: "runs_not_settled", sentence: "%s ended with a wrong view", count: "runs_not_settled"},
	{row: "false_alarms", sentence: "a run had %s false positives"},
	{row: "brief_outage_verdicts", sentence: "a run had %s verdicts about brief outages"},
	{row: "process_detection_p50", sentence: "a killed process failed after %s", unit: " s"},
	{row: "host_detection_p50", sentence: "a dead host failed after %s", unit: " s"},
	{row: "justified", sentence: "a run had %s verdicts on nodes that were cut off"},
	{row: "recovery_max", sentence: "the slowest recovery after a repair took %s", unit: " s"},
	{row: "needless_withdrawals", sentence: "a run had %s needless withdrawals"},
	{row: "false_suspicions", sentence: "a run had %s suspicions of reachable nodes"},
	{row: "packets_out", sentence: "a node sent %s packets per second"},
	{row: "wire_bytes_out", sentence: "a node sent %s bytes per second"},
}

// negligible is the relative change below which even a significant difference is not worth a sentence.
const negligible = 0.05

// differences returns the headline metrics in which arm b differs from a. Differences in wrong results are listed even
// if they may be chance.
func differences(a, b *result.Arm, c *oracle.Comparison) (found []finding) {
	rowOf := func(name string) oracle.Row {
		row, _ := find(c.Rows, name, func(r *oracle.Row) string { return r.Name })
		return row
	}
	for _, h := range headlines {
		row := rowOf(h.row)
		switch {
		case math.Abs(float64(row.B-row.A)) <= negligible*float64(max(row.A, row.B)):
			continue
		case h.row == "false_suspicions" && fewNote(c) != "": // they come in bursts, whose size a few seeds cannot show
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
		f := finding{Text: fmt.Sprintf("With %s, %s; with %s, %s.", armName(b), fmt.Sprintf(h.sentence, is), armName(a), was)}
		switch {
		case row.Real && h.row == "justified": // a lasting partition calls for verdicts, and a short one does not
			f.Word = "Different:"
		case row.Real && row.B < row.A:
			f.Kind, f.Word = "good", "Better:"
		case row.Real:
			f.Kind, f.Word = "bad", "Worse:"
		case h.count != "", h.row == "brief_outage_verdicts",
			h.row == "host_detection_p50" && max(row.A, row.B) > 1.25*min(row.A, row.B):
			f.Word = "May be chance:"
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
func armDifferences(c *result.Comparison, i int) []finding {
	a, b := c.Arms[0], c.Arms[i+1]
	found := differences(&a, &b, &c.Against[i])
	if i >= len(c.AgainstExtra) {
		return found
	}
	a.Result, b.Result = a.Extra, b.Extra
	for _, f := range differences(&a, &b, &c.AgainstExtra[i]) {
		if f.lean != 0 {
			f.Text = strings.TrimSuffix(f.Text, ".") + " (added faults)."
			found = append(found, f)
		}
	}
	return found
}

// runCount writes a share of runs as a count.
func runCount(share oracle.Number, runs int) string {
	if n := int(math.Round(float64(share) * float64(runs))); n > 0 {
		return fmt.Sprintf("%d of %s", n, many(runs, "run"))
	}
	return "no run"
}

// comparisonPoints returns the differences of all arms from the first.
func comparisonPoints(c *result.Comparison) (points []finding) {
	for i := range min(len(c.Against), len(c.Arms)-1) {
		points = append(points, armDifferences(c, i)...)
	}
	return points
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
	testedPoints := 0
	for _, p := range s.Points {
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

// sweepPoints says why the first failing point fails, and what goes wrong in the added faults.
func sweepPoints(s *result.Sweep) (points []finding) {
	if i := slices.IndexFunc(s.Points, func(p result.Arm) bool { return !p.Result.Holds() && !p.Result.Partial }); i >= 0 {
		checks := s.Points[i].Result.Checks
		if k := slices.IndexFunc(checks, func(c oracle.Outcome) bool { return !c.Holds }); k >= 0 {
			text := fmt.Sprintf("%s misses \"%s\". %s", s.Points[i].Label, checks[k].Expected, checks[k].Text)
			if allAborted(s.Points[i].Result) {
				text = fmt.Sprintf("With %s, no run finished. %s", s.Points[i].Label, checks[k].Text)
			}
			points = append(points, finding{Kind: "bad", Word: "Fails:", Text: text})
		}
	}
	for _, cost := range []struct{ metric, text string }{
		{"undetected", "With %s, the added dead host is not always detected."},
		{"false_alarms", "With %s, the added faults cause false positives."},
	} {
		var labels []string
		for _, p := range s.Points {
			if p.Extra == nil {
				continue
			}
			if c, _ := countOf(&p.Extra.Summary, cost.metric); c.Total > 0 {
				labels = append(labels, p.Label)
			}
		}
		if len(labels) > 0 {
			points = append(points, finding{Kind: "bad", Word: "Cost:", Text: fmt.Sprintf(cost.text, labelList(labels))})
		}
	}
	return points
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

// answer writes a conclusion.
func (s *sheet) answer(b *banner, points []finding) {
	s.line()
	s.words(0, new(bannerStyle(b.Kind).Bold(true)), strings.ToUpper(b.Word)+": "+b.Text)
	for _, p := range points {
		if p.Kind == "" {
			s.words(2, nil, p.Word+" "+p.Text)
		} else {
			s.words(2, new(bannerStyle(p.Kind)), p.Word+" "+p.Text)
		}
	}
	s.line()
}
