package report

import (
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// linkMatrix is a table of senders and receivers.
type linkMatrix struct {
	Caption string
	Nodes   []string
	Rows    []linkRow
}

type linkRow struct {
	From  string
	Cells []linkCell
}

type linkCell struct{ Mark, Kind, Title string }

var linkCells = map[byte]linkCell{
	'x': {"×", "bad", "cut"}, 'u': {"U", "bad", "UDP cut"}, 't': {"T", "bad", "TCP cut"},
	'l': {"L", "warn", "lossy"}, 's': {"S", "warn", "slow"}, '-': {"–", "dim", "stopped"},
}

// links shows the first run that has link matrices.
func (p *page) links(r *result.Result) {
	i := slices.IndexFunc(r.Runs, func(run oracle.RunResult) bool { return run.Links != nil })
	if i < 0 {
		return
	}
	l := r.Runs[i].Links
	text := fmt.Sprintf("Seed %d at %s s, when the longest network fault or the run ends. Rows send and columns receive. "+
		"× is cut, U and T are cut for UDP or TCP, L is lossy, S is slow, and – is a stopped node. Nodes report a link only "+
		"after their routine probes have met the fault, and only with evidence that the peer is running. A complete "+
		"partition therefore shows as failed members, and not as reported links.", r.Runs[i].Seed, figure(l.At))
	const title = "%s to %s: %s"
	parts := []part{{Text: text}, {Matrix: matrixOf("True faults", l.Nodes, l.True, linkCells, title)}}
	if strings.Trim(strings.Join(l.Reported, ""), ".-") != "" {
		parts = append(parts, part{Matrix: matrixOf("Reported by the nodes", l.Nodes, l.Reported, linkCells, title)})
	}
	p.Sections = append(p.Sections, section{ID: "links", Title: "Links", Parts: parts})
}

func matrixOf(caption string, nodes, rows []string, cells map[byte]linkCell, title string) *linkMatrix {
	m := &linkMatrix{Caption: caption, Nodes: nodes}
	for i, marks := range rows[:min(len(rows), len(nodes))] {
		row := linkRow{From: nodes[i]}
		for j := range min(len(marks), len(nodes)) {
			cell := cells[marks[j]]
			if i == j {
				cell = linkCell{Kind: "self"}
			} else if cell.Title != "" {
				cell.Title = fmt.Sprintf(title, nodes[i], nodes[j], cell.Title)
			}
			row.Cells = append(row.Cells, cell)
		}
		m.Rows = append(m.Rows, row)
	}
	return m
}
