package report

import (
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

const (
	// maxTimelines is the most arms that each get a timeline.
	maxTimelines = 3
	// maxLanes bounds the rows of faults. Further overlapping faults cover those in the last row.
	maxLanes = 3
	// maxLeaderWidth keeps a lead with a long name from crowding out the timeline.
	maxLeaderWidth = 24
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

func leaderName(l result.Lane) string { return ansi.Truncate(clean(l.Label), maxLeaderWidth, "...") }

// timelines draws the worst run of each arm. Arms with the same faults share the axis.
func (s *sheet) timelines(arms ...result.Arm) {
	arms = slices.DeleteFunc(slices.Clone(arms), func(a result.Arm) bool { return a.Result.Timeline == nil })
	if len(arms) == 0 || len(arms) > maxTimelines {
		return
	}
	indent := len("all nodes")
	for _, arm := range arms {
		for _, g := range arm.Result.Timeline.Groups {
			indent = max(indent, ansi.StringWidth(clean(g.Name)))
		}
		for _, l := range arm.Result.Timeline.Leaders {
			indent = max(indent, ansi.StringWidth(leaderName(l)))
		}
	}
	row := func(name, cells string) { s.line(pad(clean(name), indent+2), cells) }
	partial := false
	var above *result.Result
	s.line()
	for _, arm := range arms {
		t, r := arm.Result.Timeline, newRuler(arm.Result.Scenario.End, s.width()-indent-2)
		if above == nil || above.Scenario.End != arm.Result.Scenario.End || !reflect.DeepEqual(above.Timeline.Faults, t.Faults) {
			row("", s.paint(styleDim, strings.TrimRight(r.axis(), " ")))
			name := "faults"
			for _, lane := range r.lanes(t.Faults) {
				row(name, string(lane))
				name = ""
			}
		}
		above = arm.Result
		if arm.Label != "" {
			s.words(0, &styleTitle, arm.Label+", seed "+strconv.FormatUint(t.Seed, 10))
		}
		if len(t.Groups) == 0 {
			row("all nodes", string(r.blank('·')))
		}
		for _, g := range t.Groups {
			bar := r.bar(g)
			partial = partial || strings.ContainsAny(bar, "▄░")
			row(g.Name, bar)
		}
		for _, l := range t.Leaders {
			line := r.blank('·')
			r.paint(line, r.trimmed(l.Spans), '=')
			row(leaderName(l), string(line))
		}
	}
	legend := "█ failed  ▒ unreachable in any view"
	if partial {
		legend += "  ▄ ░ only some of the row"
	}
	first := arms[0].Result
	seed := "seed " + strconv.FormatUint(first.Timeline.Seed, 10)
	switch {
	case arms[0].Label != "":
	case len(first.Runs) > 1:
		legend += "; worst run: " + seed
	default:
		legend += "; " + seed
	}
	s.words(max(0, min(indent+2, s.width()-ansi.StringWidth(legend))), &styleDim, legend)
}
