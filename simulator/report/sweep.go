package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// asComparison tests each point of a sweep against the first, as a comparison tests its arms.
func asComparison(s *result.Sweep) *result.Comparison {
	c, first := &result.Comparison{Arms: s.Points, Partial: s.Partial}, s.Points[0]
	for _, p := range s.Points[1:] {
		c.Against = append(c.Against, oracle.Compare(first.Result.Runs, p.Result.Runs))
		if first.Extra != nil && p.Extra != nil {
			c.AgainstExtra = append(c.AgainstExtra, oracle.CompareVerdicts(first.Extra.Runs, p.Extra.Runs))
		}
	}
	return c
}

// plane arranges the points of a sweep as curves over one parameter.
type plane struct {
	x      result.Parameter
	curves []curve
}

// curve has the points that share a value of the other parameter.
type curve struct {
	// name is label with the detector, if that could be mistaken.
	name, label string
	// points are indexes into the sweep's, in the order of x. An interrupted sweep lacks the last ones.
	points []int
}

// planeOf takes for x the parameter that is a quantity, or else the one with more values.
func planeOf(s *result.Sweep) plane {
	x, other := s.Parameters[0], result.Parameter{Values: []string{""}}
	if len(s.Parameters) > 1 {
		other = s.Parameters[1]
	}
	fastest, swapped := len(other.Values), len(other.Values) > len(x.Values)
	if len(s.Parameters) > 1 && isChoice(x) != isChoice(other) {
		swapped = isChoice(x)
	}
	if swapped {
		x, other = other, x
	}
	p := plane{x: x}
	for i := range s.Points {
		k := i % fastest
		if swapped {
			k = i / fastest
		}
		if k == len(p.curves) {
			c := curve{label: other.Values[k]}
			if namesDetector(other) {
				c.name = withDetector(c.label, s.Points, i)
			} else if c.label != "" {
				c.label = other.Key + "=" + c.label
				c.name = c.label
			}
			p.curves = append(p.curves, c)
		}
		p.curves[k].points = append(p.curves[k].points, i)
	}
	return p
}

func namesDetector(p result.Parameter) bool {
	return slices.Contains([]string{result.ArmKey, "detector", "cluster.detector"}, p.Key)
}

// isChoice reports whether a parameter's values are names, and not quantities.
func isChoice(p result.Parameter) bool {
	return namesDetector(p) || slices.ContainsFunc(p.Values, func(v string) bool { return strings.IndexAny(v, "0123456789.") != 0 })
}

// ticks places the values on an axis: by size if all are numbers, shares or durations, and otherwise evenly.
func (p plane) ticks() []mark {
	var sized, even []mark
	for i, text := range p.x.Values {
		even = append(even, mark{float64(i), text})
		number := strings.Replace(text, "%", "e-2", 1)
		if v, err := strconv.ParseFloat(number, 64); err == nil {
			sized = append(sized, mark{v, text})
		} else if d, err := time.ParseDuration(text); err == nil {
			sized = append(sized, mark{d.Seconds(), text})
		}
	}
	if isChoice(p.x) || len(sized) < len(even) {
		return even
	}
	return sized
}

// plotted returns the measures that are worth a curve, the most telling first.
func (o *overview) plotted() []*armColumn {
	columns := slices.DeleteFunc(o.all(), func(c *armColumn) bool {
		return c.similar() && c.title != falseTitle && c.title != disseminationTitle
	})
	rank := func(c *armColumn) int {
		switch {
		case c == o.main():
			return 0
		case !c.added && !o.isSideEffect(c):
			return 1
		}
		return 2
	}
	slices.SortStableFunc(columns, func(a, b *armColumn) int { return cmp.Compare(rank(a), rank(b)) })
	return columns
}

// curves adds a chart for each measure, with a line for each value of the second parameter. Only the first
// is open.
func (p *page) curves(pl plane, o *overview) {
	onlyNames := isChoice(pl.x) && len(pl.curves) == 1
	if len(pl.x.Values) < 2 || onlyNames {
		return
	}
	answer := section{ID: "curves", Title: "By " + parameterName(pl.x.Key)}
	others := section{ID: "other-curves", Title: "Other measures"}
	extra := section{ID: "extra-curves", Title: "Extra runs, with faults that the scenario lacks"}
	ticks := pl.ticks()
	for i, column := range o.plotted() {
		c := chart{Title: capitalized(column.name()), X: axis{Label: parameterName(pl.x.Key), Fit: true, Names: ticks}}
		if column.seconds {
			c.Y.Label = "seconds"
		}
		for _, curve := range pl.curves {
			line := series{Name: cmp.Or(curve.name, column.name()), Points: []point{}}
			for k, index := range curve.points {
				if r := column.readings[index]; r.measured {
					line.Points = append(line.Points, point{oracle.Number(ticks[k].X), r.value})
				}
			}
			slices.SortStableFunc(line.Points, func(a, b point) int { return cmp.Compare(a[0], b[0]) })
			c.Lines = append(c.Lines, line)
		}
		drawn := p.chart(fmt.Sprint("curve-", i), c)
		drawn.Half = i > 0
		switch {
		case i == 0:
			answer.Parts = []part{drawn}
		case column.added:
			extra.Parts = append(extra.Parts, drawn)
		default:
			others.Parts = append(others.Parts, drawn)
		}
	}
	for _, s := range []section{answer, others, extra} {
		if len(s.Parts) > 0 {
			p.Sections = append(p.Sections, s)
		}
	}
}

// gridLines is the room that one screen has for the grid of a sweep over two parameters.
const gridLines = 10

// grid writes a column for each value of one parameter, and for each measure a row for each value of the other. It
// names the measures that have no room.
func (s *sheet) grid(pl plane, o *overview) {
	columns := slices.DeleteFunc(o.plotted(), func(c *armColumn) bool { return c != o.main() && (c.added || c.partial()) })
	shown := len(columns)
	// Under heavy loss, false positives alone would mislead, so two measures always stay.
	for ; shown > 2; shown-- {
		trial := sheet{terminal: s.tableWidth()}
		trial.table(pl.table(columns[:shown]))
		if strings.Count(trial.String(), "\n") <= gridLines {
			break
		}
	}
	s.line()
	s.table(pl.table(columns[:shown]))
	visible := overview{arms: o.arms}
	var similar []armColumn
	var omitted, footnotes phrases
	for i, c := range o.columns {
		switch {
		case slices.Contains(columns[:shown], &o.columns[i]):
			visible.columns = append(visible.columns, c)
		case c.similar():
			similar = append(similar, c)
		case !c.added && !c.partial():
			omitted = append(omitted, c.name())
		}
	}
	s.words(2, nil, similarText(similar))
	examples := starredExamples(visible.columns)
	footnotes.add(examples != "", "* Has exceptions, as in: %s.", examples)
	footnotes.add(len(omitted) > 0, "Only with --details: %s.", strings.Join(omitted, "; "))
	for _, note := range append(phrases{strings.Join(footnotes, " ")}, visible.notes()...) {
		s.words(0, &styleDim, note)
	}
}

// starredExamples spells out the first starred reading of each measure, because a grid has no room for remarks.
func starredExamples(columns []armColumn) string {
	var examples []string
	for _, c := range columns {
		if i := slices.IndexFunc(c.readings, c.qualifies); i >= 0 {
			r := c.readings[i]
			examples = append(examples, c.name()+" "+r.text+r.remark)
		}
	}
	return strings.Join(examples, "; ")
}

func (pl plane) table(columns []*armColumn) *grid {
	t := &grid{Head: []string{parameterName(pl.x.Key)}}
	for _, value := range pl.x.Values {
		t.Head = append(t.Head, clean(value))
	}
	titleWidth := 0
	for _, c := range columns {
		for line := range strings.SplitSeq(c.heading(), "\n") {
			titleWidth = max(titleWidth, ansi.StringWidth(line))
		}
	}
	for _, c := range columns {
		title := append(strings.Split(strings.ToUpper(c.heading()), "\n"), make([]string, len(pl.curves))...)
		for k, curve := range pl.curves {
			cells := make([]string, len(t.Head))
			cells[0] = pad(title[k], titleWidth+2) + curve.name
			for i, index := range curve.points {
				r := c.readings[index]
				cells[i+1] = r.text
				if c.qualifies(r) {
					cells[i+1] += "*"
				}
			}
			t.add(cells...)
		}
	}
	return t
}

// outgrowsExpectations reports whether a sweep adds so much loss to the scenario idle that its expectations, which
// assume none, tell no point from another. Those of any other scenario may have been written for that loss.
func outgrowsExpectations(s *result.Sweep) bool {
	applies := func(p result.Arm) bool {
		sc := &p.Result.Scenario
		lossyIdle := sc.Name == "idle" && sc.Lossy && len(sc.Bands) == 0
		return !lossyIdle || p.Result.Holds()
	}
	return slices.ContainsFunc(s.Parameters, isLoss) && !slices.ContainsFunc(s.Points, applies)
}

func isLoss(p result.Parameter) bool { return p.Key == "loss" || p.Key == "network.loss" }
