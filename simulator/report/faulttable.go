package report

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

const (
	// manyFaults is the number of faults from which the first screen omits those without a verdict on a running node.
	manyFaults = 13
	// labelWidth is that of a fault's letter, with its gap.
	labelWidth = 3
	// notByTheEnd stands for a time that the run was too short to measure.
	notByTheEnd = "not by the end"
)

// faultHeader has two lines for each of faultCells.
var faultHeader = [][]string{
	{"", "", "UNREACHABLE", "DECLARED", "RECOVERY"},
	{"NODES", "SEEN BY", "AFTER", "FAILED AFTER", "AFTER REPAIR"},
}

func faultCells(zones zones, row *result.Row) []string {
	cells := []string{zones.mark(row.ViewOf), zones.mark(row.SeenBy), "", timesText(row.Failed.After), ""}
	if row.Unreachable.After.Count > 0 {
		cells[2] = span(row.Unreachable.After.Median)
	}
	switch {
	case row.Inherited:
		cells[3] = ""
	case row.Failed.In == 0:
		cells[3] = "not failed"
	}
	switch {
	case row.StoppedAgain:
		cells[4] = "stopped again"
	case row.Back.Count > 0:
		cells[4] = span(row.Back.Max)
	}
	return cells
}

// span writes seconds with as many decimals as matter.
func span(n oracle.Number) string {
	decimals := 1
	switch {
	case n.Never():
		return notByTheEnd
	case n >= 99.95 || n == 0:
		decimals = 0
	case n < 0.05:
		return "<0.1s"
	}
	return strconv.FormatFloat(float64(n), 'f', decimals, 64) + "s"
}

// timesText gives the median and the largest time. To keep tables narrow, it omits one that is at most a second longer.
func timesText(t result.Times) string {
	switch {
	case t.Count == 0:
		return ""
	case t.Median.Never():
		return "the rest of the run"
	case t.Max.Never():
		return span(t.Median) + ", some for the rest of the run"
	case t.Max > min(1.25*t.Median+0.5, t.Median+1):
		return span(t.Median) + " (max " + span(t.Max) + ")"
	}
	return span(t.Median)
}

// phrases collects the parts of a remark.
type phrases []string

func (p *phrases) add(applies bool, format string, args ...any) {
	if applies {
		*p = append(*p, fmt.Sprintf(format, args...))
	}
}

// stateRemark says how a state falls short of all cases, nodes and views. It is empty if the cells say it all.
func stateRemark(name string, s result.State, cases int, views float64, details bool) string {
	var p phrases
	p.add(s.In < cases || s.After.Count == 0 || details, "in %d of %s", s.In, many(cases, "case"))
	partial := views > 0 && views < 1
	p.add(details && partial, "in %.0f%% of the node pairs", min(max(100*views, 1), 99))
	p.add(details && s.After.Count > 0, "after %s", timesText(s.After))
	p.add(details && s.For.Count > 0, "for %s", timesText(s.For))
	if s.In == 0 || len(p)+s.Nodes == 0 {
		return ""
	}
	if s.Nodes > 0 {
		name = "at most " + many(s.Nodes, "node") + " " + name
	}
	return strings.TrimSpace(name + " " + strings.Join(p, ", "))
}

// rowRemarks says in words what few rows have.
func rowRemarks(f *result.Fault, row *result.Row, details bool) string {
	unreachable := stateRemark("unreachable", row.Unreachable, f.Occurrences, 0, details)
	failed := stateRemark("failed", row.Failed, f.Occurrences, row.FailedBy, details)
	var p phrases
	p.add(row.FalsePositives > 0, "%s", many(row.FalsePositives, "false positive"))
	p.add(unreachable != "" && (details || row.Failed.In == 0), "%s", unreachable)
	p.add(failed != "" && !row.Inherited, "%s", failed)
	p.add(row.Inherited, "a starting node copied an old verdict")
	p.add(row.Left.Count > 0, "leave seen after %s", timesText(row.Left))
	p.add(row.Late > 0, "%s after the repair", many(row.Late, "verdict"))
	p.add(row.Needless > row.FalsePositives, "wrongly taken for unreachable %s", many(row.Needless, "time"))
	backInMost := row.Back.Count > 0 && !row.Back.Median.Never()
	p.add(backInMost && (details || row.Back.Max.Never()), "median recovery %s", span(row.Back.Median))
	p.add(row.Excused, "these observers were themselves paused or cut off")
	return strings.Join(p, "; ")
}

// gapRemarks says what a fault did to leads and services, if the runs had any.
func gapRemarks(r *result.Result, f *result.Fault) string {
	var p phrases
	gap := func(bad, good string, g oracle.Gap, runs int) {
		length := span(g.Longest)
		if g.Open {
			length += " (until the end)"
		}
		if runs < finishedRuns(r) {
			length += fmt.Sprintf(", in %d of %d runs", runs, finishedRuns(r))
		}
		p.add(runs > 0, "%s for up to %s", bad, length)
		p.add(runs == 0, "%s", good)
	}
	if hasLeads(r) {
		gap("no leader", "always a leader", f.Leaderless, f.LeaderlessIn)
	}
	if hasServices(r) {
		gap("bad instance listed", "no bad instance listed", f.Misrouted, f.MisroutedIn)
		gap("good instance missing", "no good instance missing", f.Missing, f.MissingIn)
	}
	return strings.Join(p, "; ")
}

// faultTitle names a fault, and says why it has no rows.
func faultTitle(zones zones, f *result.Fault) string {
	switch name := zones.mark(f.Fault); {
	case f.Unobserved:
		return name + ": not measured (nodes down or already failed)"
	case len(f.Rows) == 0:
		return name + ": no node declared failed"
	default:
		return name
	}
}

// faultWidths returns the width of each column with its gap, and 0 for one without any text.
func faultWidths(zones zones, faults []result.Fault) []int {
	widths := make([]int, len(faultHeader[0]))
	for _, f := range faults {
		for _, row := range f.Rows {
			for i, text := range faultCells(zones, &row) {
				if text != "" {
					widths[i] = max(widths[i], 2+max(ansi.StringWidth(clean(text)), len(faultHeader[0][i]), len(faultHeader[1][i])))
				}
			}
		}
	}
	return widths
}

// faults writes each fault, and below it a row for each group of nodes whose views it changed.
func (s *sheet) faults(r *result.Result, details bool) {
	if len(r.Faults) == 0 {
		return
	}
	faults, zones := r.Faults, zonesOf(r)
	if len(faults) >= manyFaults && !details {
		faults = slices.DeleteFunc(slices.Clone(faults), func(f result.Fault) bool { return f.Running == 0 })
	}
	widths := faultWidths(zones, faults)
	aligned := func(cells []string) string {
		line := pad("", labelWidth)
		for i, text := range cells {
			if widths[i] > 0 {
				line += pad(clean(text), widths[i])
			}
		}
		return strings.TrimRight(line, " ")
	}
	s.line()
	for _, cells := range faultHeader {
		if line := aligned(cells); line != "" {
			s.line(s.paint(styleDim, line))
		}
	}
	for _, f := range faults {
		s.hanging(f.Label, faultTitle(zones, &f))
		for _, row := range f.Rows {
			s.line(aligned(faultCells(zones, &row)))
			style := &styleDim
			if row.FalsePositives > 0 {
				style = &styleBad
			}
			s.words(labelWidth+2, style, rowRemarks(&f, &row, details))
		}
		s.words(labelWidth, nil, gapRemarks(r, &f))
	}
	if omitted := len(r.Faults) - len(faults); omitted > 0 {
		s.words(0, nil, many(omitted, "more fault")+" had no verdict on a running node: see --details.")
	}
}

// hanging writes a fault's name behind its letter.
func (s *sheet) hanging(label, name string) {
	for line := range strings.SplitSeq(ansi.Wrap(clean(name), max(1, s.tableWidth()-labelWidth), ""), "\n") {
		s.line(pad(clean(label), labelWidth), s.paint(styleTitle, line))
		label = ""
	}
}

// faults adds a table for each arm, and for its added faults.
func (p *page) faults(arms ...result.Arm) {
	s := section{ID: "faults", Title: "What happened"}
	for _, arm := range withAdded(arms) {
		if len(arm.Result.Faults) > 0 {
			s.Parts = append(s.Parts, part{Table: faultGrid(arm.Result), Fold: arm.Label})
		}
	}
	if len(s.Parts) > 0 {
		p.Sections = append(p.Sections, s)
	}
}

func faultGrid(r *result.Result) *grid {
	zones := zonesOf(r)
	t := &grid{Caption: zones.String(), Head: []string{"", "<at", "<fault"}}
	for i, above := range faultHeader[0] {
		t.Head = append(t.Head, "<"+strings.ToLower(strings.TrimSpace(above+" "+faultHeader[1][i])))
	}
	t.Head = append(t.Head, "<remarks")
	for _, f := range r.Faults {
		name := []string{f.Label, "", faultTitle(zones, &f)}
		if len(f.Steps) > 0 {
			name[1] = f.At.String()
		}
		add := func(cells []string, remarks gridCell) {
			t.Rows = append(t.Rows, gridRow{append(row(slices.Concat(name, cells)...).Cells, remarks)})
			clear(name)
		}
		for _, views := range f.Rows {
			remarks := gridCell{Text: rowRemarks(&f, &views, true), Kind: "words dim"}
			if views.FalsePositives > 0 {
				remarks.Kind = "words bad"
			}
			add(faultCells(zones, &views), remarks)
		}
		if gaps := gapRemarks(r, &f); gaps != "" || len(f.Rows) == 0 {
			add(make([]string, len(faultHeader[0])), gridCell{Text: gaps, Kind: "words"})
		}
	}
	return t
}
