package report

import (
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

const (
	// maxLanes bounds the rows of faults. Further overlapping faults cover those in the last row.
	maxLanes = 3
	// maxNameWidth keeps a lead or an arm with a long name from crowding out the timeline.
	maxNameWidth = 24
	// slack absorbs rounding errors at the edge of a cell.
	slack = 1e-6
)

// ruler maps a run's time to the cells of a line.
type ruler struct {
	cells   int
	perCell float64 // in seconds
}

func newRuler(end oracle.Number, most int) ruler {
	perCell := float64(end) / float64(max(1, most))
	return ruler{cells: max(1, most), perCell: perCell}
}

// paint marks every cell that a span touches, so that a short one stays visible.
func (r ruler) paint(line []rune, spans []result.Span, mark rune) {
	for _, s := range spans {
		first := min(int(float64(s[0])/r.perCell+slack), r.cells-1)
		last := min(int(float64(s[1])/r.perCell-slack), r.cells-1)
		for i := max(0, first); i <= max(first, last); i++ {
			line[i] = mark
		}
	}
}

// trimmed ends each span at the start of its last cell, so that a leader and its successor do not seem to overlap.
func (r ruler) trimmed(spans []result.Span) []result.Span {
	spans = slices.Clone(spans)
	for i, s := range spans {
		spans[i][1] = oracle.Number(math.Floor(float64(s[1])/r.perCell+slack) * r.perCell)
	}
	return spans
}

func (r ruler) blank(mark rune) []rune { return slices.Repeat([]rune{mark}, r.cells) }

// axis has a round time about every ten cells.
func (r ruler) axis() string {
	step := 10 * r.perCell
	unit := math.Pow(10, math.Floor(math.Log10(step)))
	for _, factor := range []float64{1, 2, 5, 10} {
		if unit*factor >= step {
			step = unit * factor
			break
		}
	}
	line := r.blank(' ')
	for i := 0.0; ; i++ {
		text, at := strconv.FormatFloat(i*step, 'g', 6, 64)+"s", int(i*step/r.perCell+slack)
		if at+len(text) > r.cells {
			return string(line)
		}
		copy(line[at:], []rune(text))
	}
}

// lanes puts each fault into the first row that has room for it.
func (r ruler) lanes(faults []result.Lane) (lanes [][]rune) {
	for _, f := range faults {
		mark, own := []rune(clean(f.Label) + "?")[0], r.blank(' ')
		r.paint(own, f.Spans, mark)
		i := slices.IndexFunc(lanes, func(lane []rune) bool {
			for k := range lane {
				if lane[k] != ' ' && own[k] != ' ' {
					return false
				}
			}
			return true
		})
		if i < 0 && len(lanes) < maxLanes {
			lanes = append(lanes, r.blank(' '))
		}
		if i < 0 {
			i = len(lanes) - 1
		}
		r.paint(lanes[i], f.Spans, mark)
	}
	return lanes
}

// bar draws a group. A full mark means that all its nodes have the state.
func (r ruler) bar(g result.Group) string {
	if g.Nodes <= 1 {
		g.AllUnreachable, g.AllFailed = g.Unreachable, g.Failed
	}
	line := r.blank('·')
	r.paint(line, g.Unreachable, '░')
	r.paint(line, g.AllUnreachable, '▒')
	r.paint(line, g.Failed, '▄')
	r.paint(line, g.AllFailed, '█')
	return string(line)
}

// lane is a named row of a timeline.
type lane struct{ name, cells string }

func laneName(name string) string { return ansi.Truncate(clean(name), maxNameWidth, "...") }

// rulerFor leaves room for the names of the rows, and returns their width too.
func (s *sheet) rulerFor(end oracle.Number, names []string) (r ruler, indent int) {
	indent = len("all nodes") + 2
	for _, name := range names {
		indent = max(indent, ansi.StringWidth(laneName(name))+2)
	}
	return newRuler(end, s.width()-indent), indent
}

// faultLanes names the first row of the faults.
func (r ruler) faultLanes(t *result.Timeline) (lanes []lane) {
	name := "faults"
	for _, cells := range r.lanes(t.Faults) {
		lanes, name = append(lanes, lane{name, string(cells)}), ""
	}
	return lanes
}

func (s *sheet) lanes(r ruler, indent int, lanes []lane, legend string) {
	s.line()
	s.line(pad("", indent), s.paint(styleDim, strings.TrimRight(r.axis(), " ")))
	for _, l := range lanes {
		s.line(pad(laneName(l.name), indent), l.cells)
	}
	s.words(max(0, min(indent, s.width()-ansi.StringWidth(legend))), &styleDim, legend)
}

func hasMark(lanes []lane, marks string) bool {
	return slices.ContainsFunc(lanes, func(l lane) bool { return strings.ContainsAny(l.cells, marks) })
}

// timeline draws the worst run, with a row for each group of nodes and for each leader.
func (s *sheet) timeline(res *result.Result) {
	t := res.Timeline
	if t == nil {
		return
	}
	var names []string
	for _, g := range t.Groups {
		names = append(names, zonesOf(res).mark(g.Name))
	}
	for _, l := range t.Leaders {
		names = append(names, l.Label)
	}
	r, indent := s.rulerFor(res.Scenario.End, names)
	lanes := r.faultLanes(t)
	if len(t.Groups) == 0 {
		lanes = append(lanes, lane{"all nodes", r.bar(result.Group{})})
	}
	for i, g := range t.Groups {
		lanes = append(lanes, lane{names[i], r.bar(g)})
	}
	for _, l := range t.Leaders {
		line := r.blank('·')
		r.paint(line, r.trimmed(l.Spans), '=')
		lanes = append(lanes, lane{l.Label, string(line)})
	}
	legend := phrases{"█ failed  ▒ unreachable"}
	legend.add(hasMark(lanes, "▄░"), "  ▄ ░ only some of these nodes")
	legend.add(len(res.Runs) > 1, "; worst run: seed %d", t.Seed)
	legend.add(len(res.Runs) <= 1, "; seed %d", t.Seed)
	s.lanes(r, indent, lanes, strings.Join(legend, ""))
}

// TerminalTimelines draws a row for each arm, which shows when any node was declared failed in one of its runs.
func TerminalTimelines(w io.Writer, arms []result.Arm, opts Options) error {
	s := newSheet(opts)
	s.armTimelines(arms)
	return s.flush(w)
}

// armTimelines draws the arms on one axis. It shows the faults again where they differ from those above.
func (s *sheet) armTimelines(arms []result.Arm) {
	arms = slices.DeleteFunc(slices.Clone(arms), func(a result.Arm) bool { return a.Result.Timeline == nil })
	if len(arms) == 0 {
		return
	}
	var names, faults []string
	var end oracle.Number
	for _, arm := range arms {
		names, end = append(names, arm.Label), max(end, arm.Result.Scenario.End)
		for _, f := range arm.Result.Faults {
			if text := f.Label + ": " + zonesOf(arm.Result).mark(f.Fault); f.Label != "" && !slices.Contains(faults, text) {
				faults = append(faults, text)
			}
		}
	}
	r, indent := s.rulerFor(end, names)
	var lanes, above []lane
	for _, arm := range arms {
		if own := r.faultLanes(arm.Result.Timeline); !slices.Equal(own, above) {
			lanes, above = append(lanes, own...), own
		}
		var all result.Group
		for _, g := range arm.Result.Timeline.Groups {
			all.Unreachable, all.Failed = append(all.Unreachable, g.Unreachable...), append(all.Failed, g.Failed...)
		}
		cells := int(math.Ceil(float64(arm.Result.Scenario.End) / r.perCell))
		lanes = append(lanes, lane{arm.Label, ansi.Truncate(r.bar(all), cells, "")})
	}
	legend := phrases{"█ a node is listed as failed"}
	legend.add(hasMark(lanes, "▒"), "▒ as unreachable")
	legend.add(len(arms[0].Result.Runs) > 1, "(worst run)")
	s.lanes(r, indent, lanes, strings.Join(legend, "  "))
	if len(faults) < manyFaults {
		s.words(0, &styleDim, strings.Join(faults, "; "))
	}
}
