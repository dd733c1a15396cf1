package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

const (
	measurements = "docs/reference/measurements.md"
	readme       = "README.md"
	howItWorks   = "docs/start/how-it-works.md"
)

// figure is the text between the comments "figure: NAME" and "end of figure: NAME" of a page.
type figure struct{ page, name, text string }

// write replaces the figure in its page, and puts the label below it.
func (f figure) write(label string) error {
	page, err := os.ReadFile(f.page)
	if err != nil {
		return err
	}
	begin := "<!-- figure: " + f.name + " -->"
	end := "<!-- end of figure: " + f.name + " -->"
	before, rest, _ := strings.Cut(string(page), begin)
	_, after, found := strings.Cut(rest, end)
	if !found || strings.Contains(rest, begin) {
		return fmt.Errorf("%s needs exactly one %s, followed by %s", f.page, begin, end)
	}
	paragraphs := []string{before + begin, strings.TrimSpace(f.text), label, end + after}
	if f.page == readme { // its evidence has the versions of the tables that it copies
		paragraphs = slices.Delete(paragraphs, 2, 3)
	}
	return os.WriteFile(f.page, []byte(strings.Join(paragraphs, "\n\n")), 0o666)
}

func row(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// header begins a table. The columns after the first textColumns hold numbers.
func header(textColumns int, titles ...string) string {
	return row(titles...) + "|" + strings.Repeat("---|", textColumns) + strings.Repeat("--:|", len(titles)-textColumns) + "\n"
}
