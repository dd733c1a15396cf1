package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

// faultRow is one row of the table of faults: the views of one group of nodes, in one arm.
type faultRow struct {
	fault *result.Fault
	arm   string
	added bool // the fault ran separately
	runs  int  // those that finished
	result.Row
	// first marks the first row of the fault in its arm.
	first bool
	// services and leads say whether the runs measured the gaps of these.
	services, leads bool
}

func (r *faultRow) label() string {
	if r.added {
		return "+"
	}
	return clean(r.fault.Label)
}

// rowsOf puts the arms' rows of each fault together, followed by those of the added faults.
func rowsOf(arms ...result.Arm) []faultRow {
	var own, added []faultRow
	add := func(rows []faultRow, r *result.Result, row faultRow) []faultRow {
		row.runs = r.Summary.Runs - r.Summary.BrokenOff
		row.services = slices.ContainsFunc(r.Runs, func(run oracle.RunResult) bool { return len(run.Services) > 0 })
		row.leads = slices.ContainsFunc(r.Runs, func(run oracle.RunResult) bool { return len(run.Leads) > 0 })
		for i := range r.Faults {
			row.fault = &r.Faults[i]
			groups := row.fault.Rows
			if len(groups) == 0 {
				groups = []result.Row{{}}
			}
			for k, group := range groups {
				row.Row, row.first = group, k == 0
				rows = append(rows, row)
			}
		}
		return rows
	}
	for _, arm := range arms {
		own = add(own, arm.Result, faultRow{arm: arm.Label})
		if arm.Extra != nil {
			added = add(added, arm.Extra, faultRow{arm: arm.Label, added: true})
		}
	}
	for _, rows := range [][]faultRow{own, added} {
		first := map[string]int{}
		for i, row := range slices.Backward(rows) {
			first[row.fault.Fault] = i
		}
		at := func(r faultRow) oracle.Number {
			if len(r.fault.Steps) == 0 {
				return oracle.Number(math.Inf(1))
			}
			return r.fault.At
		}
		slices.SortStableFunc(rows, func(a, b faultRow) int {
			return cmp.Or(cmp.Compare(at(a), at(b)), first[a.fault.Fault]-first[b.fault.Fault])
		})
	}
	rows := append(own, added...)
	// A column that only repeats the false positives is not worth its room.
	if !slices.ContainsFunc(rows, func(r faultRow) bool { return r.Needless > r.FalsePositives }) {
		for i := range rows {
			rows[i].Needless = 0
		}
	}
	return rows
}

// continues reports whether row i is about the same fault as the row above.
func continues(rows []faultRow, i int) bool {
	return i > 0 && rows[i].label() == rows[i-1].label() && rows[i].fault.Fault == rows[i-1].fault.Fault
}

// faultColumn is a column of figures. One without any is left out.
type faultColumn struct {
	group, name string
	text        func(*faultRow) string
}

const falsePositivesGroup = "FALSE"

var (
	viewColumns = []faultColumn{
		{"", "NODES", func(r *faultRow) string { return r.ViewOf }},
		{"", "SEEN BY", func(r *faultRow) string {
			if r.Excused {
				return r.SeenBy + "*"
			}
			return r.SeenBy
		}},
	}
	unreachableColumns = []faultColumn{
		{"UNREACHABLE", "IN", func(r *faultRow) string {
			if r.Unreachable.In == 0 {
				return ""
			}
			return r.share(r.Unreachable.In)
		}},
		{"UNREACHABLE", "ONLY", func(r *faultRow) string { return onlyText(r.Unreachable) }},
		{"UNREACHABLE", "AFTER", func(r *faultRow) string { return timesText(r.Unreachable.After, "") }},
		{"UNREACHABLE", "FOR", func(r *faultRow) string { return timesText(r.Unreachable.For, "end") }},
	}
	verdictColumns = []faultColumn{
		{"FAILED", "IN", func(r *faultRow) string {
			if r.fault.Unobserved {
				return ""
			}
			return r.share(r.Failed.In)
		}},
		{"FAILED", "ONLY", func(r *faultRow) string { return onlyText(r.Failed) }},
		{"FAILED", "VIEWS", func(r *faultRow) string {
			if r.FailedBy == 0 || r.FailedBy == 1 {
				return ""
			}
			return fmt.Sprintf("%.0f%%", min(max(100*r.FailedBy, 1), 99))
		}},
		{"FAILED", "AFTER", func(r *faultRow) string {
			if r.Inherited {
				return "copied"
			}
			return timesText(r.Failed.After, "")
		}},
		{"FAILED", "FOR", func(r *faultRow) string { return timesText(r.Failed.For, "end") }},
	}
	leftColumns = []faultColumn{
		{"LEFT", "AFTER", func(r *faultRow) string { return timesText(r.Left, "") }},
	}
	backColumns = []faultColumn{
		{"BACK", "AFTER", func(r *faultRow) string { return timesText(r.Back, "never") }},
	}
	falseColumns = []faultColumn{
		{falsePositivesGroup, "POSITIVES", func(r *faultRow) string {
			if r.Running == 0 {
				return ""
			}
			return count(r.FalsePositives)
		}},
	}
	lateColumns     = countColumns("LATE", "VERDICTS", func(r *faultRow) int { return r.Late })
	needlessColumns = countColumns("NEEDLESS", "WITHDRAWALS", func(r *faultRow) int { return r.Needless })
	// rowColumns are the figures of a row, and gapColumns those of a whole fault.
	rowColumns = slices.Concat(unreachableColumns, needlessColumns, verdictColumns, leftColumns, backColumns,
		lateColumns, falseColumns)
	gapColumns = slices.Concat(
		columnsOfGap("NO LEADER", func(r *faultRow) (oracle.Gap, int, bool) {
			return r.fault.Leaderless, r.fault.LeaderlessIn, r.leads
		}),
		columnsOfGap("BAD INSTANCE LISTED", func(r *faultRow) (oracle.Gap, int, bool) {
			return r.fault.Misrouted, r.fault.MisroutedIn, r.services
		}),
		columnsOfGap("GOOD INSTANCE MISSING", func(r *faultRow) (oracle.Gap, int, bool) {
			return r.fault.Missing, r.fault.MissingIn, r.services
		}),
	)
)

func onlyText(s result.State) string {
	if s.Nodes == 0 {
		return ""
	}
	return many(s.Nodes, "node")
}

func countColumns(group, name string, of func(*faultRow) int) []faultColumn {
	return []faultColumn{{group, name, func(r *faultRow) string {
		if of(r) == 0 {
			return ""
		}
		return count(of(r))
	}}}
}

func columnsOfGap(group string, of func(*faultRow) (gap oracle.Gap, runs int, measured bool)) []faultColumn {
	return []faultColumn{
		{group, "IN RUNS", func(r *faultRow) string {
			_, runs, measured := of(r)
			if !r.first || !measured {
				return ""
			}
			return fmt.Sprintf("%d/%d", runs, r.runs)
		}},
		{group, "FOR UP TO", func(r *faultRow) string {
			switch gap, _, _ := of(r); {
			case !r.first || gap.Longest == 0:
				return ""
			case gap.Open:
				return span(gap.Longest) + ", to end"
			default:
				return span(gap.Longest)
			}
		}},
	}
}

func (r *faultRow) share(occurrences int) string {
	return fmt.Sprintf("%d/%d", occurrences, r.fault.Occurrences)
}

// span writes seconds with as many decimals as matter.
func span(n oracle.Number) string {
	decimals := 1
	switch {
	case n >= 99.95 || n == 0:
		decimals = 0
	case n < 0.05:
		return "<0.1s"
	}
	return strconv.FormatFloat(float64(n), 'f', decimals, 64) + "s"
}

// timesText gives the median and the largest time. To keep tables narrow, it omits one that is at most a second longer.
func timesText(t result.Times, never string) string {
	switch {
	case t.Count == 0:
		return ""
	case t.Median.Never() && never == "end":
		return "to end"
	case t.Median.Never():
		return never
	case t.Max.Never():
		return span(t.Median) + ".." + never
	case t.Max > min(1.25*t.Median+0.5, t.Median+1):
		return strings.TrimSuffix(span(t.Median), "s") + ".." + span(t.Max)
	}
	return span(t.Median)
}

// filled returns the columns in which any row has a figure.
func filled(rows []faultRow, groups ...[]faultColumn) []faultColumn {
	return slices.DeleteFunc(slices.Concat(groups...), func(c faultColumn) bool {
		return !slices.ContainsFunc(rows, func(r faultRow) bool { return c.text(&r) != "" })
	})
}

// faultNotes explains the columns that the rows have.
func faultNotes(rows []faultRow) []string {
	has := func(is func(faultRow) bool) bool { return slices.ContainsFunc(rows, is) }
	notes := []string{"IN: occurrences in all runs; each stopped node is one."}
	add := func(wanted bool, note string) {
		if wanted {
			notes = append(notes, note)
		}
	}
	add(has(func(r faultRow) bool { return r.ViewOf != "" }), "Times: median..max.")
	add(has(func(r faultRow) bool { return r.FailedBy > 0 && r.FailedBy < 1 }), "VIEWS: share of node pairs, if not all.")
	add(has(func(r faultRow) bool { return r.Back.Count > 0 }), "BACK: from last repair.")
	add(has(func(r faultRow) bool { return r.Unreachable.Nodes+r.Failed.Nodes > 0 }), "ONLY: most in one run.")
	add(has(func(r faultRow) bool { return r.Inherited }), "copied: no detection; a starting node read an old record.")
	add(has(func(r faultRow) bool { return r.Late > 0 }), "LATE: caused by the fault, but after its repair.")
	add(has(func(r faultRow) bool { return r.Needless > 0 }), "NEEDLESS: the node ran and had a path.")
	add(has(func(r faultRow) bool { return r.Back.Max.Never() }), "never: the run or node stopped first.")
	add(has(func(r faultRow) bool { return r.Excused }), "*: frozen, paused or cut off meanwhile, so exempt from limits on detection.")
	add(has(func(r faultRow) bool { return r.added }), "+: added fault.")
	return notes
}

// manyFaults is the number of faults from which the first screen omits those without a verdict on a running node.
const manyFaults = 13

// faults writes the table of faults. The columns that do not fit, and those of services and leads, form further ones.
func (s *sheet) faults(details bool, arms ...result.Arm) {
	rows := rowsOf(arms...)
	if len(rows) == 0 {
		return
	}
	omitted := 0
	if len(arms) == 1 && len(arms[0].Result.Faults) >= manyFaults && !details {
		all := rows
		rows = slices.DeleteFunc(slices.Clone(all), func(r faultRow) bool { return r.fault.Running == 0 })
		for _, r := range all {
			if r.first && r.fault.Running == 0 {
				omitted++
			}
		}
	}
	main, moved := s.fit(rows, rowColumns)
	s.faultTable(rows, filled(rows, viewColumns, main))
	for len(moved) > 0 {
		main, moved = s.fit(rows, moved)
		s.faultTable(having(rows, main), filled(rows, viewColumns, main))
	}
	s.faultTable(having(rows, gapColumns), filled(rows, gapColumns))
	if omitted > 0 {
		s.words(0, nil, many(omitted, "more fault")+" had no verdict on a running node: see --details.")
	}
	s.notes(faultNotes(rows))
}

// fit moves groups of columns out of a table until it is narrow enough, or only one is left.
func (s *sheet) fit(rows []faultRow, columns []faultColumn) (kept, moved []faultColumn) {
	kept = filled(rows, columns)
	// The least important come first. Withdrawals follow from the unreachable signal, so they stay beside it if they
	// can.
	for _, group := range [][]faultColumn{
		slices.Concat(unreachableColumns, needlessColumns), needlessColumns, backColumns, leftColumns,
		slices.Concat(lateColumns, falseColumns),
	} {
		tooWide := layOut(rows, filled(rows, viewColumns, kept)).width() > s.tableWidth()
		if rest := without(kept, group); tooWide && len(rest) > 0 {
			kept = rest
		}
	}
	return kept, without(filled(rows, columns), kept)
}

func without(columns, groups []faultColumn) []faultColumn {
	return slices.DeleteFunc(slices.Clone(columns), func(c faultColumn) bool {
		return slices.ContainsFunc(groups, func(g faultColumn) bool { return g.group == c.group })
	})
}

// notes fills lines with whole notes.
func (s *sheet) notes(notes []string) {
	line := notes[0]
	for _, note := range notes[1:] {
		if len(line)+2+len(note) > s.width() {
			s.words(0, &styleDim, line)
			line = note
		} else {
			line += "  " + note
		}
	}
	s.words(0, &styleDim, line)
}

// having returns the rows with a figure in any of the columns.
func having(rows []faultRow, columns []faultColumn) []faultRow {
	return slices.DeleteFunc(slices.Clone(rows), func(r faultRow) bool { return len(filled([]faultRow{r}, columns)) == 0 })
}

// widths are those of the columns of figures, each with the gap that follows it.
type widths []int

// labelWidth is that of a fault's letter, with its gap.
const labelWidth = 3

func (w widths) width() int {
	total := labelWidth - 2
	for _, cells := range w {
		total += cells
	}
	return total
}

// leadingEmpty counts the empty columns with which a row begins, and their cells. Its name may run on into them.
func (w widths) leadingEmpty(r *faultRow, columns []faultColumn) (empty, cells int) {
	for empty < len(columns) && columns[empty].text(r) == "" {
		empty, cells = empty+1, cells+w[empty]
	}
	return empty, cells
}

func layOut(rows []faultRow, columns []faultColumn) widths {
	w, inGroup := make(widths, len(columns)), 0
	for i, c := range columns {
		w[i] = len(c.name) + 2
		for _, r := range rows {
			w[i] = max(w[i], ansi.StringWidth(clean(c.text(&r)))+2)
		}
		if i+1 < len(columns) && columns[i+1].group == c.group {
			inGroup += w[i]
			continue
		}
		w[i], inGroup = max(w[i], len(c.group)+2-inGroup), 0
	}
	return w
}

// faultTable writes the names of faults and arms beside their figures if there is room, and otherwise above them.
func (s *sheet) faultTable(rows []faultRow, columns []faultColumn) {
	if len(rows) == 0 {
		return
	}
	w := layOut(rows, columns)
	room, beside := s.tableWidth()-w.width(), 0
	for _, r := range rows {
		cells := ansi.StringWidth(r.name()) + 2
		if cells > room {
			_, free := w.leadingEmpty(&r, columns)
			cells -= free
		}
		if 0 < cells && cells <= room && len("FAULT")+2 <= room {
			beside = max(beside, cells, len("FAULT")+2)
		}
	}
	var groups, names strings.Builder
	start := 0
	for i, c := range columns {
		if i == 0 || columns[i-1].group != c.group {
			groups.WriteString(strings.Repeat(" ", start-groups.Len()) + c.group)
		}
		names.WriteString(pad(c.name, w[i]))
		start += w[i]
	}
	head := strings.Repeat(" ", labelWidth+beside)
	s.line()
	if len(columns) > 0 {
		s.line(head, s.paint(styleDim, strings.TrimRight(groups.String(), " ")))
	}
	if beside > 0 || len(columns) == 0 {
		head = pad("", labelWidth) + pad("FAULT", beside)
	}
	s.line(s.paint(styleDim, strings.TrimRight(head+names.String(), " ")))
	for i, r := range rows {
		label, name := "", ""
		if !continues(rows, i) {
			label = r.label()
		}
		if !continues(rows, i) && r.arm != "" {
			s.hanging(label, r.fault.Fault)
			label = ""
		}
		if !continues(rows, i) || r.arm != rows[i-1].arm {
			name = r.name()
		}
		empty, free := w.leadingEmpty(&r, columns)
		space := beside + free
		if name != "" && ansi.StringWidth(name)+2 > space {
			s.hanging(label, name)
			label, name = "", ""
		}
		parts := []string{pad(label, labelWidth), pad(name, space)}
		for k, c := range columns[empty:] {
			text := clean(c.text(&r))
			if c.group == falsePositivesGroup && r.FalsePositives > 0 {
				text = s.paint(styleBad, text)
			}
			parts = append(parts, pad(text, w[empty+k]))
		}
		s.line(parts...)
	}
}

// name is that of the row's arm, or else of its fault.
func (r *faultRow) name() string {
	if r.arm != "" {
		return " " + clean(r.arm) + r.remark()
	}
	return clean(r.fault.Fault) + r.remark()
}

// remark stands in for the figures of a fault that has none.
func (r *faultRow) remark() string {
	if r.fault.Unobserved {
		return ": not measured (nodes down or already failed)"
	}
	return ""
}

// hanging writes a name on lines of its own.
func (s *sheet) hanging(label, name string) {
	for line := range strings.SplitSeq(ansi.Wrap(clean(name), max(1, s.tableWidth()-labelWidth), ""), "\n") {
		s.line(pad(label, labelWidth), line)
		label = ""
	}
}

func (p *page) faults(arms ...result.Arm) {
	rows := rowsOf(arms...)
	if len(rows) == 0 {
		return
	}
	columns := filled(rows, viewColumns, rowColumns, gapColumns)
	t := &grid{Caption: strings.Join(faultNotes(rows), " "), Head: []string{"", "<at", "<fault"}}
	if rows[0].arm != "" {
		t.Head = append(t.Head, "<with")
	}
	for _, c := range columns {
		t.Head = append(t.Head, "<"+strings.ToLower(strings.TrimSpace(c.group+" "+c.name)))
	}
	for i, r := range rows {
		line := row(r.label(), "", r.fault.Fault)
		if len(r.fault.Steps) > 0 && !r.added {
			line.Cells[1].Text = r.fault.At.String()
		}
		if continues(rows, i) {
			line = row("", "", "")
		}
		if r.arm != "" {
			line.Cells = append(line.Cells, gridCell{Text: r.arm})
		}
		line.Cells[len(line.Cells)-1].Text += r.remark()
		for _, c := range columns {
			cell := gridCell{Text: c.text(&r)}
			if c.group == falsePositivesGroup && r.FalsePositives > 0 {
				cell.Kind = "bad"
			}
			line.Cells = append(line.Cells, cell)
		}
		t.Rows = append(t.Rows, line)
	}
	p.Sections = append(p.Sections, section{ID: "faults", Title: "What happened", Parts: []part{{Table: t}}})
}
