package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

// faultRow is what one fault led to in one arm.
type faultRow struct {
	at, arm string
	result.Fault
}

const addedFault = "added"

func rowsOf(r *result.Result, arm string) (rows []faultRow) {
	for _, f := range r.Faults {
		at := strings.ReplaceAll(f.At.String(), " ", "")
		if len(f.Steps) == 0 {
			at = "-"
		}
		rows = append(rows, faultRow{at, arm, f})
	}
	return rows
}

// armRows puts the arms' rows of each fault together, followed by those of the added faults.
func armRows(arms []result.Arm) []faultRow {
	var own, added []faultRow
	for _, arm := range arms {
		own = append(own, rowsOf(arm.Result, arm.Label)...)
		if arm.Extra != nil {
			added = append(added, rowsOf(arm.Extra, arm.Label)...)
		}
	}
	for i := range added {
		added[i].at = addedFault
	}
	for _, rows := range [][]faultRow{own, added} {
		first := map[string]int{}
		for i, row := range slices.Backward(rows) {
			first[row.Fault.Fault] = i
		}
		slices.SortStableFunc(rows, func(a, b faultRow) int {
			return cmp.Or(cmp.Compare(a.At, b.At), first[a.Fault.Fault]-first[b.Fault.Fault])
		})
	}
	return append(own, added...)
}

// continues reports whether row i is about the same fault as the row above.
func continues(rows []faultRow, i int) bool {
	return i > 0 && rows[i].at == rows[i-1].at && rows[i].Fault.Fault == rows[i-1].Fault.Fault
}

func faultNote(rows []faultRow) string {
	note := "Times are medians. Back means in every view. Counts are totals of all runs."
	if slices.ContainsFunc(rows, func(r faultRow) bool { return r.at == addedFault }) {
		note += " Added faults ran separately, to show both sides of the trade-off."
	}
	return note
}

// faults writes the rows in three columns that wrap. With arms, each fault heads the rows of its arms.
func (s *sheet) faults(rows []faultRow) {
	if len(rows) == 0 {
		return
	}
	total := min(width, cmp.Or(s.terminal, width))
	first, second := len("AT"), len("FAULT")
	for _, row := range rows {
		first = max(first, len(row.at))
		second = max(second, min(total/3, ansi.StringWidth(clean(cmp.Or(row.arm, row.Fault.Fault)))+2))
	}
	pad := func(text string, cells int) string {
		return text + strings.Repeat(" ", max(0, cells-ansi.StringWidth(text))+2)
	}
	s.line("  ", s.paint(styleDim, pad("AT", first)+pad("FAULT", second)+"RESULT"))
	for i, row := range rows {
		at, left, indent := row.at, wrap(row.Fault.Fault, second), ""
		if row.arm != "" {
			if !continues(rows, i) {
				for _, text := range wrap(row.Fault.Fault, total-first-4) {
					s.line("  ", pad(at, first), s.paint(styleTitle, text))
					at = ""
				}
			}
			at, left, indent = "", wrap(strings.ReplaceAll(row.arm, ",", ", "), second-2), "  "
		}
		var right []string
		for _, text := range row.Result {
			right = append(right, wrap(text, total-first-second-6)...)
		}
		height := max(len(left), len(right))
		left, right = append(left, make([]string, height)...), append(right, make([]string, height)...)
		for k := range height {
			if row.Running > 0 {
				right[k] = s.paint(styleWarn, right[k])
			}
			s.line("  ", pad(at, first), pad(indent+left[k], second), right[k])
			at = ""
		}
	}
	s.words(2, &styleDim, faultNote(rows))
}

// wrap breaks text into lines, but not between a number and its unit.
func wrap(text string, cells int) (lines []string) {
	var words []string
	for word := range strings.FieldsSeq(clean(text)) {
		if strings.TrimRight(word, ",;)") == "s" && len(words) > 0 {
			words[len(words)-1] += " " + word
		} else {
			words = append(words, word)
		}
	}
	for _, word := range words {
		if last := len(lines) - 1; last >= 0 && ansi.StringWidth(lines[last]+" "+word) <= cells {
			lines[last] += " " + word
		} else {
			lines = append(lines, strings.Split(ansi.Hardwrap(word, max(1, cells), false), "\n")...)
		}
	}
	return lines
}

func (p *page) faults(rows []faultRow) {
	if len(rows) == 0 {
		return
	}
	t := &grid{Caption: faultNote(rows), Head: []string{"at", "<fault", "<result"}}
	if rows[0].arm != "" {
		t.Head = slices.Insert(t.Head, 2, "<with")
	}
	for i, r := range rows {
		line := row(r.at, r.Fault.Fault)
		if continues(rows, i) {
			line = row("", "")
		}
		if r.arm != "" {
			line.Cells = append(line.Cells, gridCell{Text: r.arm})
		}
		outcome := gridCell{Text: strings.Join(r.Result, "\n")}
		if r.Running > 0 {
			outcome.Kind = "warn"
		}
		line.Cells = append(line.Cells, outcome)
		t.Rows = append(t.Rows, line)
	}
	p.Sections = append(p.Sections, section{ID: "faults", Title: "What happened", Parts: []part{{Table: t}}})
}

// runningVerdicts counts the verdicts on running nodes, justified or not.
func runningVerdicts(r *result.Result) (n int) {
	for _, f := range r.Faults {
		n += f.Running
	}
	return n
}

func allAborted(r *result.Result) bool {
	return r.Summary.BrokenOff > 0 && r.Summary.BrokenOff == r.Summary.Runs
}

// exposureText gives the false positives with the time in which they could occur.
func exposureText(r *result.Result) string {
	if allAborted(r) {
		return "not measured"
	}
	c, _ := countOf(&r.Summary, "false_alarms")
	if hours := oracle.NodeHours(r.Runs); hours > 0 {
		return fmt.Sprintf("%s in %s node-hours", count(c.Total), figure(hours))
	}
	return count(c.Total)
}

// loadText gives the median traffic of a node.
func loadText(r *result.Result) string {
	if packets, ok := levelOf(&r.Summary, "packets_out"); ok {
		bytes, _ := levelOf(&r.Summary, "wire_bytes_out")
		return fmt.Sprintf("%s packets/s, %s bytes/s", figure(packets.Median.Value), figure(bytes.Median.Value))
	}
	if packets, ok := levelOf(&r.Summary, "udp_packets_out"); ok {
		return figure(packets.Median.Value) + " UDP packets/s"
	}
	return "not measured"
}

func totalsText(r *result.Result) string {
	return "False positives: " + exposureText(r) + ". Load per node: " + loadText(r) + "."
}

// description returns the scenario's own words, unless an override may have made them wrong.
func description(arms ...result.Arm) string {
	for _, arm := range arms {
		if slices.ContainsFunc(arm.Result.Scenario.Set, func(kv string) bool { return !strings.HasPrefix(kv, "seeds=") }) {
			return ""
		}
	}
	return arms[0].Result.Scenario.Description
}
