package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// headlineChanges is the number of changes from which a headline adds only one in the other direction.
const headlineChanges = 2

// changes says how an arm differs from the first, and returns the kinds of its significant changes. With few seeds,
// a note says for all of them that they may be chance.
func (o *overview) changes(arm int) (text string, kinds []string) {
	var firm, doubtful phrases
	var trends []int
	for _, c := range o.columns {
		r, trend := c.readings[arm], c.trend(arm)
		certain := r.significant || o.few || c.tests == nil
		sideEffect := o.isSideEffect(&c) && !r.significant
		kinds = append(kinds, r.kind)
		if trend == 0 || sideEffect || c.reclassified(o.arms, arm) {
			continue
		}
		if len(firm) >= headlineChanges && slices.Contains(trends, trend) {
			continue
		}
		change := c.name() + " " + c.readings[0].text + " -> " + r.text
		if certain {
			firm, trends = append(firm, change), append(trends, trend)
		}
		doubtful.add(!certain && len(doubtful) < headlineChanges, "%s (may be chance)", change)
	}
	text = cmp.Or(strings.Join(append(firm, doubtful...), "; "), "no clear difference from "+armName(&o.arms[0]))
	return o.arms[arm].Label + ": " + text, kinds
}

// armName names an arm in a sentence.
func armName(a *result.Arm) string {
	if a.Label == "as it is" {
		return "the unchanged scenario"
	}
	return a.Label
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

// sweepBanner answers a sweep with the measure that varies most.
func sweepBanner(s *result.Sweep, o *overview) *banner {
	b := &banner{Kind: "warn", Text: "no clear difference between the points"}
	if c := o.main(); c != nil {
		b.Text = clean(cmp.Or(contrastText(s, c), o.rangeText(c)))
	}
	return b.unlessIncomplete(s.Points, s.Partial)
}

// rangeText gives a measure's smallest and largest value, each with its points.
func (o *overview) rangeText(c *armColumn) string {
	with := func(end reading) string {
		var labels []string
		for i, r := range c.readings {
			if r.text == end.text {
				labels = append(labels, o.arms[i].Label)
			}
		}
		return end.text + " with " + labelList(labels)
	}
	least, most := c.extremes()
	return c.name() + ": from " + with(least) + " to " + with(most) + o.doubt(c)
}

// contrastText compares the curves of a sweep over two parameters where they are furthest apart. It is empty if they
// differ nowhere.
func contrastText(s *result.Sweep, c *armColumn) string {
	if len(s.Parameters) < 2 {
		return ""
	}
	pl := planeOf(s)
	at, found := pl.widestGap(c)
	if !found {
		return ""
	}
	var values []string
	var compared result.Sweep
	for _, curve := range pl.curves {
		values = append(values, curve.label+" "+c.readings[curve.points[at]].text)
		compared.Points = append(compared.Points, s.Points[curve.points[at]])
	}
	where := " with " + pl.x.Key + "=" + pl.x.Values[at]
	if isLoss(pl.x) {
		where = " at " + pl.x.Values[at] + " loss"
	}
	// The sweep's own tests are against its first point, and say nothing about this difference.
	tested := asComparison(&compared)
	return capitalized(c.name()) + where + ": " + strings.Join(values, ", ") + overviewOf(tested).doubt(new(c.column(tested)))
}

// widestGap returns the index of the value of x at which the curves differ most, if they differ notably anywhere.
func (pl plane) widestGap(c *armColumn) (at int, found bool) {
	var widest oracle.Number
	for k := range pl.curves[len(pl.curves)-1].points { // an interrupted sweep has the fewest points in its last curve
		across := armColumn{measure: c.measure}
		for _, curve := range pl.curves {
			across.readings = append(across.readings, c.readings[curve.points[k]])
		}
		least, most := across.extremes()
		if gap := most.value - least.value; across.spread() >= notable && gap > widest {
			at, widest = k, gap
		}
	}
	return at, widest > 0
}

// doubt qualifies a difference that no test has confirmed. With few seeds, chanceNote does that.
func (o *overview) doubt(c *armColumn) string {
	switch {
	case o.failsTest(c):
		return " (may be chance)"
	case c.tests == nil:
		return " (not tested for chance)"
	}
	return ""
}

// unlessIncomplete puts a warning before the figures if some runs did not finish.
func (b *banner) unlessIncomplete(arms []result.Arm, partial bool) *banner {
	switch {
	case partial:
		return &banner{Kind: "warn", Word: "partial", Text: "interrupted; so far, " + b.Text}
	case abortedRuns(arms) > 0:
		return &banner{Kind: "bad", Word: many(abortedRuns(arms), "run") + " aborted", Text: b.Text}
	}
	return b
}

// missedExpectations names each expectation that an arm misses, or else says that all hold.
func missedExpectations(arms []result.Arm) (missed []check) {
	labels, tested := map[string][]string{}, 0
	for _, arm := range arms {
		if arm.Result.Summary.BrokenOff > 0 || arm.Result.Partial {
			continue
		}
		if slices.ContainsFunc(arm.Result.Checks, func(c oracle.Outcome) bool { return !c.Untested }) {
			tested++
		}
		for _, c := range arm.Result.Checks {
			if c.Holds {
				continue
			}
			expected := expectedText(c)
			if labels[expected] == nil {
				missed = append(missed, check{Expected: expected})
			}
			label := armName(&arm)
			if strings.HasPrefix(c.Text, "Not measured") {
				label += " (cannot be checked)"
			}
			labels[expected] = append(labels[expected], label)
		}
	}
	for i, c := range missed {
		missed[i].Text = "does not hold with " + labelList(labels[c.Expected])
		if len(arms) > 2 && slices.EqualFunc(arms, labels[c.Expected], func(a result.Arm, l string) bool { return a.Label == l }) {
			missed[i].Text = "does not hold anywhere"
		}
	}
	if missed == nil && tested == len(arms) {
		return []check{{Holds: true, Expected: "the scenario's expectations", Text: "hold in every row" + despiteText(arms)}}
	}
	return missed
}

// despiteText names the verdicts on running nodes, which expectations can permit. It is empty without any.
func despiteText(arms []result.Arm) string {
	var labels []string
	total := 0
	for i := range arms {
		running := 0
		for _, run := range arms[i].Result.Runs {
			running += run.Verdicts.False() + run.Verdicts.Justified.Sum()
		}
		if running > 0 {
			labels = append(labels, armName(&arms[i]))
			total += running
		}
	}
	if total == 0 {
		return ""
	}
	return ", but they permit " + many(total, "verdict") + " on running nodes, with " + labelList(labels)
}

// labelList joins the first labels, and names a single parameter only once.
func labelList(labels []string) string {
	const most = 8
	shown := slices.Clone(labels[:min(len(labels), most)])
	for i := 1; i < len(shown); i++ {
		key, _, _ := strings.Cut(labels[i-1], "=")
		if strings.Count(shown[i], "=") == 1 {
			shown[i] = strings.TrimPrefix(shown[i], key+"=")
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
