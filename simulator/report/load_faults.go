package report

import (
	"fmt"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

const (
	faultLoadTitle = "Load per node during faults"
	faultLoadNote  = "Figures in parentheses are memberlist's, which does not heal a split. Bytes include headers. " +
		"The busiest second is in packets per node. Sockets are the most that one node held."
)

func faultLoadRow(p result.FaultPoint) []string {
	figures := func(l result.FaultLoad) []string {
		if l.Seeds == 0 {
			return []string{"-", "-", "-", "-"}
		}
		return []string{figure(l.Packets), figure(l.Bytes), figure(l.BusiestSecond), count(l.Sockets)}
	}
	cells, theirs := []string{p.Fault, count(p.Nodes)}, figures(p.Memberlist)
	for i, ours := range figures(p.Measured) {
		cells = append(cells, fmt.Sprintf("%s (%s)", ours, theirs[i]))
	}
	return cells
}

// faultLoadWarnings names the runs that are missing from the figures, and those with false positives.
func faultLoadWarnings(points []result.FaultPoint) (warnings []string) {
	for _, p := range points {
		if ours, theirs := p.Measured.FalsePositives, p.Memberlist.FalsePositives; ours+theirs > 0 {
			warnings = append(warnings, fmt.Sprintf("%s, %d nodes: %s; memberlist had %d.",
				p.Fault, p.Nodes, many(ours, "false positive"), theirs))
		}
		if why := p.Measured.BrokenOff; why != "" {
			warnings = append(warnings, fmt.Sprintf("%s, %d nodes: %s.", p.Fault, p.Nodes, why))
		}
		if why := p.Memberlist.BrokenOff; why != "" {
			warnings = append(warnings, fmt.Sprintf("%s, %d nodes of memberlist: %s.", p.Fault, p.Nodes, why))
		}
	}
	return warnings
}

func (p *page) faultLoad(points []result.FaultPoint) {
	if len(points) == 0 {
		return
	}
	t := &grid{Head: []string{"fault", "nodes", "packets per s", "bytes per s", "busiest second", "sockets"}}
	c := chart{
		Title: "Packets sent per node in the busiest second",
		X:     axis{Label: "nodes", Log: true}, Y: axis{Label: "packets", Log: true, Toggle: true},
	}
	for _, q := range points {
		t.Rows = append(t.Rows, row(faultLoadRow(q)...))
		if q.Measured.Seeds == 0 {
			continue
		}
		if len(c.Lines) == 0 || c.Lines[len(c.Lines)-1].Name != q.Fault {
			c.Lines = append(c.Lines, series{Name: q.Fault})
		}
		line := &c.Lines[len(c.Lines)-1]
		line.Points = append(line.Points, point{oracle.Number(q.Nodes), q.Measured.BusiestSecond})
	}
	parts := []part{{Table: t}, {Text: faultLoadNote}}
	for _, text := range faultLoadWarnings(points) {
		parts = append(parts, part{Text: text})
	}
	if len(c.Lines) > 0 {
		parts = append(parts, p.chart("busiest", c))
	}
	p.Sections = append(p.Sections, section{ID: "faults", Title: faultLoadTitle, Parts: parts})
}
