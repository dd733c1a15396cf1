package report

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

const (
	// negligible is the relative change below which even a significant difference is not worth a mention.
	negligible = 0.05
	// notable is the relative change from which a difference is shown even if it may be chance.
	notable = 0.2
)

// overview has the measures that are worth showing about the arms of a comparison or the points of a sweep.
type overview struct {
	arms []result.Arm
	// few says that there are too few seeds to rule out chance.
	few     bool
	columns []armColumn
}

// armColumn is one measure in every arm.
type armColumn struct {
	measure
	readings []reading
}

// reading is one measure in one arm.
type reading struct {
	value    oracle.Number
	measured bool
	text     string
	// significant says that it differs from the first arm's. kind is then good, bad, or empty if it is neither.
	significant bool
	kind        string
	// remark follows the text in a table.
	remark string
}

func overviewOf(c *result.Comparison) *overview {
	o := &overview{arms: c.Arms, few: seedsNeeded(c) > 0}
	for _, m := range measures() {
		if m.title == extraFalseTitle && slices.ContainsFunc(c.Arms, addsFreezes) {
			m.title = frozenFalseTitle
		}
		column := m.column(c)
		if o.wants(&column) {
			o.columns = append(o.columns, column)
		}
	}
	return o
}

func addsFreezes(a result.Arm) bool {
	return a.Extra != nil && slices.ContainsFunc(a.Extra.Faults, func(f result.Fault) bool { return f.Kind == result.FrozenHost })
}

func (m *measure) column(c *result.Comparison) armColumn {
	column := armColumn{measure: *m}
	for i := range c.Arms {
		column.readings = append(column.readings, m.read(c, i))
	}
	return column
}

func (m *measure) read(c *result.Comparison, arm int) reading {
	r, against := c.Arms[arm].Result, c.Against
	if m.added {
		r, against = c.Arms[arm].Extra, c.AgainstExtra
	}
	if r == nil || finishedRuns(r) == 0 {
		return reading{text: notMeasured}
	}
	value, ok := m.value(r)
	got := reading{value: value, measured: ok, text: figure(value)}
	switch {
	case !ok:
		return reading{text: "-"}
	case m.title == healedTitle && value.Never():
		got.text, got.remark = notByTheEnd, inRuns(r, "runs_not_settled")
	case m.title == disseminationTitle:
		got.text = briefSpan(value)
	case m.seconds:
		got.text = span(value)
	case m.title == packetsTitle:
		got.text = strconv.FormatFloat(float64(value), 'f', 1, 64)
	}
	if m.remark != nil {
		got.remark = m.remark(r)
	}
	// Events come in bursts, whose size a few seeds cannot show.
	if arm == 0 || arm > len(against) || fewNote(&against[arm-1]) != "" && m.unless != nil {
		return got
	}
	if m.reclassified(c.Arms, arm) {
		return got
	}
	first := m.read(c, 0).value
	for _, name := range m.tests {
		row, _ := find(against[arm-1].Rows, name, func(r *oracle.Row) string { return r.Name })
		agrees := (row.B < row.A) == (value < first)
		if row.Real && agrees && m.change(first, value) > negligible {
			_, got.kind = direction(&row)
			got.significant = true
			break
		}
	}
	return got
}

// reclassified reports whether an arm's false positives differ from the first's only because a worse fault justifies
// the verdicts: all verdicts on running nodes then do not move with them.
func (m *measure) reclassified(arms []result.Arm, arm int) bool {
	a, b := arms[0].Result, arms[arm].Result
	if m.title != falseTitle || (justified(a) > 0) == (justified(b) > 0) {
		return false
	}
	was, _ := m.value(a)
	is, _ := m.value(b)
	return cmp.Compare(was, is) != cmp.Compare(int(was)+justified(a), int(is)+justified(b))
}

// change is the difference of two values as a share of the larger one. Fractions of a second count for little.
func (m *measure) change(a, b oracle.Number) float64 {
	larger := max(a, b)
	switch {
	case a == b:
		return 0
	case larger.Never():
		return 1
	case m.title == disseminationTitle:
		larger = max(larger, 0.5)
	case m.seconds:
		larger = max(larger, 2)
	}
	return math.Abs(float64((b - a) / larger))
}

// extremes returns the smallest and the largest reading, of those that were measured.
func (c *armColumn) extremes() (least, most reading) {
	for _, r := range c.readings {
		if r.measured && (!least.measured || r.value < least.value) {
			least = r
		}
		if r.measured && r.value >= most.value {
			most = r
		}
	}
	return least, most
}

func (c *armColumn) spread() float64 {
	least, most := c.extremes()
	return c.change(least.value, most.value)
}

func (c *armColumn) significant() bool {
	return slices.ContainsFunc(c.readings, func(r reading) bool { return r.significant })
}

func (c *armColumn) varies() bool { return c.spread() >= notable || c.significant() }

// qualifies reports whether a reading is a time that would mislead without its remark.
func (c *armColumn) qualifies(r reading) bool { return c.seconds && r.remark != "" }

// partial reports whether a time covers only some of the suspicions, which is not worth room on the first screen.
func (c *armColumn) partial() bool {
	return c.title == disseminationTitle && slices.ContainsFunc(c.readings, c.qualifies)
}

// similar reports whether one value can stand for all arms, without hiding a missing value or a slow tail.
func (c *armColumn) similar() bool {
	differs := func(r reading) bool { return !r.measured || c.qualifies(r) }
	return !c.varies() && !slices.ContainsFunc(c.readings, differs)
}

// trend is the sign of an arm's difference from the first, or 0 if that is small and may be chance.
func (c *armColumn) trend(arm int) int {
	first, r := c.readings[0], c.readings[arm]
	differs := r.significant || c.change(first.value, r.value) >= notable
	if !differs || !first.measured || !r.measured {
		return 0
	}
	return cmp.Compare(r.value, first.value)
}

// covers reports whether c varies, and the other column has no significant change that c lacks.
func (c *armColumn) covers(other *armColumn) bool {
	for i, r := range other.readings {
		if r.significant && c.readings[i].kind != r.kind {
			return false
		}
	}
	return c.varies()
}

func (o *overview) wants(c *armColumn) bool {
	if c.title == runningTitle { // otherwise it repeats the false positives
		return slices.ContainsFunc(o.arms, func(a result.Arm) bool { return justified(a.Result) > 0 })
	}
	if c.title == joinedTitle && slices.ContainsFunc(o.arms, func(a result.Arm) bool { return skippedJoin(a.Result) }) {
		return false
	}
	redundant := slices.ContainsFunc(o.columns, func(shown armColumn) bool {
		return slices.Contains(c.unless, shown.title) && shown.covers(c)
	})
	measured := slices.DeleteFunc(slices.Clone(c.readings), func(r reading) bool { return !r.measured })
	enough := len(measured) >= min(2, len(o.arms)) || c.title == falseTitle
	return enough && !redundant && (c.always || c.varies())
}

// main returns the measure that varies most, or nil. Among those that at least double, the most important one wins, so
// that verdicts on running nodes precede the false positives, which fall to 0 under heavy loss. A change that may be
// chance yields to one that is significant.
func (o *overview) main() (main *armColumn) {
	most := 0.0
	for i := range o.columns {
		c := &o.columns[i]
		spread := min(c.spread(), 0.5)
		sideEffect := o.isSideEffect(c)
		switch {
		case sideEffect && !c.significant():
			continue
		case sideEffect: // it leads only if nothing else varies
			spread = min(spread, notable)
		case o.failsTest(c):
			spread *= negligible
		}
		if c.varies() && spread > most {
			main, most = c, spread
		}
	}
	return main
}

// failsTest reports whether a measure shows no significant change, although it was tested with enough seeds.
func (o *overview) failsTest(c *armColumn) bool { return c.tests != nil && !o.few && !c.significant() }

// isSideEffect reports whether a measure is worth a headline only if its change is significant.
func (o *overview) isSideEffect(c *armColumn) bool {
	return c.unless != nil || (c.title == disseminationTitle && !o.sizesDiffer())
}

func (o *overview) sizesDiffer() bool {
	return slices.ContainsFunc(o.arms, func(a result.Arm) bool { return a.Result.Scenario.Nodes != o.arms[0].Result.Scenario.Nodes })
}

// share is a reading as a share of the column's largest finite one.
func (c *armColumn) share(arm int) float64 {
	most := math.SmallestNonzeroFloat64
	for _, r := range c.readings {
		if !r.value.Never() {
			most = max(most, float64(r.value))
		}
	}
	return min(1, float64(c.readings[arm].value)/most)
}

// cell is the text of a reading in a table.
func (r reading) cell() string {
	return r.text + r.remark + map[string]string{"good": " (better)", "bad": " (worse)"}[r.kind]
}

// similarText gives one value for each of the similar columns. It is empty without any.
func similarText(columns []armColumn) string {
	var p phrases
	for _, c := range columns {
		_, most := c.extremes()
		p.add(c.similar(), "%s %s", c.name(), most.text)
	}
	if len(p) == 0 {
		return ""
	}
	return "similar in every row: " + strings.Join(p, "; ")
}

// notes say what a reader could not guess from the columns.
func (o *overview) notes() (notes phrases) {
	var added []string
	for _, c := range o.columns {
		notes.add(c.title == runningTitle && c.varies(), "Failing a node that is %s is no false positive.", cutOffText(o.arms...))
		late := slices.ContainsFunc(o.arms, func(a result.Arm) bool { return seenLate(a.Result) })
		notes.add(c.title == disseminationTitle && late, seenLateNote)
		if c.added && added == nil {
			for _, f := range o.arms[0].Extra.Faults {
				if len(f.Steps) > 0 {
					added = append(added, f.Fault)
				}
			}
		}
	}
	notes.add(added != nil, "Extra runs, one fault at a time: %s.", strings.Join(added, "; "))
	return notes
}
