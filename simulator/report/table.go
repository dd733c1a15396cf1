package report

import (
	"cmp"
	"slices"
	"strings"

	"charm.land/lipgloss/v2"
	"github.com/charmbracelet/x/ansi"
)

// The styles. They use the terminal's own 16 colours, which its user has chosen
// to be readable.
var (
	styleTitle = lipgloss.NewStyle().Bold(true)
	styleGood  = lipgloss.NewStyle().Foreground(lipgloss.Green)
	styleBad   = lipgloss.NewStyle().Foreground(lipgloss.Red)
	styleWarn  = lipgloss.NewStyle().Foreground(lipgloss.Yellow)
	styleDim   = lipgloss.NewStyle().Faint(true)
)

// width is how many cells lines take at most, where words can be broken.
const width = 100

// sheet collects the text of a report.
type sheet struct {
	strings.Builder
	color    bool
	ascii    bool
	oneRun   bool // confidence intervals say nothing
	terminal int  // its width, 0 for none
}

func newSheet(opts Options) *sheet {
	return &sheet{color: opts.Color, ascii: opts.ASCII, terminal: opts.Width}
}

// asciiMarks replaces each of the report's own marks by one of the same width.
var asciiMarks = strings.NewReplacer("█", "#", "▄", "+", "▒", "~", "░", "-", "·", ".", "✓", "+", "✗", "x", "…", ".", "µ", "u")

func (s *sheet) width() int { return min(width, cmp.Or(s.terminal, width)) }

// tableWidth lets a table use a wider terminal than text does.
func (s *sheet) tableWidth() int { return cmp.Or(s.terminal, width) }

func pad(text string, cells int) string {
	return text + strings.Repeat(" ", max(0, cells-ansi.StringWidth(text)))
}

func (s *sheet) paint(style lipgloss.Style, text string) string {
	if !s.color || text == "" {
		return text
	}
	return style.Render(text)
}

// line writes a line.
func (s *sheet) line(parts ...string) {
	s.WriteString(strings.TrimRight(strings.Join(parts, ""), " ") + "\n")
}

// heading begins a section.
func (s *sheet) heading(text string) { s.line("\n", s.paint(styleTitle, text)) }

// words writes text in lines of at most width cells, or of the terminal's, each
// behind an indent.
func (s *sheet) words(indent int, style *lipgloss.Style, text string) {
	for part := range strings.Lines(ansi.Wordwrap(clean(text), max(s.width()-indent, 1), "")) {
		part = strings.TrimSuffix(part, "\n")
		if style != nil {
			part = s.paint(*style, part)
		}
		s.line(strings.Repeat(" ", indent), part)
	}
}

// cell is one field of a table.
type cell struct {
	text  string
	style *lipgloss.Style // nil for plain
}

// table aligns columns by display width: the first to the left, the others to
// the right unless the header begins with "<".
type table struct {
	header []string
	rows   [][]cell
}

// intervals heads the columns that a terminal does without when it is too narrow
// for all; the files of a report have them.
const intervals = "95 %"

func newTable(header ...string) *table { return &table{header: header} }

// add adds a row of plain texts.
func (t *table) add(texts ...string) {
	row := make([]cell, len(texts))
	for i, text := range texts {
		row[i].text = text
	}
	t.rows = append(t.rows, row)
}

// last returns the row added last, to give its cells styles.
func (t *table) last() []cell { return t.rows[len(t.rows)-1] }

// width is that of the longest line if all columns are side by side.
func (t *table) width() int {
	var unbounded sheet
	t.write(&unbounded)
	return lipgloss.Width(unbounded.String())
}

// write writes the header, unless all of it is empty, and the rows. Columns that do not fit the terminal
// continue below, beside the first one again.
func (t *table) write(s *sheet) {
	left := make([]bool, len(t.header))
	head := make([]cell, len(t.header))
	for i, h := range t.header {
		text, isLeft := strings.CutPrefix(h, "<")
		left[i], head[i] = isLeft || i == 0, cell{text, &styleDim}
	}
	widths := make([]int, len(head))
	all := append([][]cell{head}, t.rows...)
	if strings.Contains(strings.Join(t.header, ""), "\n") { // a header of two lines
		above := make([]cell, len(head))
		for i := range head {
			if first, second, ok := strings.Cut(head[i].text, "\n"); ok {
				above[i], head[i].text = cell{first, &styleDim}, second
			}
		}
		all = slices.Insert(all, 0, above)
	}
	for _, row := range all {
		for i := range row {
			row[i].text = clean(row[i].text)
			widths[i] = max(widths[i], ansi.StringWidth(row[i].text))
		}
	}
	total := 0
	for _, w := range widths {
		total += 2 + w
	}
	noIntervals := s.oneRun || s.terminal > 0 && total > s.terminal
	if strings.Trim(strings.Join(t.header, ""), "<") == "" {
		all = t.rows
	}
	blocks, used := [][]int{{0}}, 2+widths[0]
	for i := 1; i < len(widths); i++ {
		if noIntervals && t.header[i] == intervals {
			continue
		}
		overflows := s.terminal > 0 && used+2+widths[i] > s.terminal
		if overflows && i > 1 {
			blocks, used = append(blocks, []int{0}), 2+widths[0]
		}
		last := len(blocks) - 1
		blocks[last], used = append(blocks[last], i), used+2+widths[i]
	}
	for _, columns := range blocks {
		s.cells(all, columns, widths, left)
	}
}

// cells writes some columns of a table's rows.
func (s *sheet) cells(rows [][]cell, columns, widths []int, left []bool) {
	for _, row := range rows {
		var b strings.Builder
		b.WriteString("  ")
		for i, c := range row {
			if !slices.Contains(columns, i) {
				continue
			}
			if i > 0 {
				b.WriteString("  ")
			}
			pad := strings.Repeat(" ", widths[i]-ansi.StringWidth(c.text))
			text := c.text
			if c.style != nil {
				text = s.paint(*c.style, text)
			}
			if left[i] {
				b.WriteString(text + pad)
			} else {
				b.WriteString(pad + text)
			}
		}
		s.line(b.String())
	}
}
