package main

import (
	"cmp"
	"strings"
)

// detection has the table of compare, which also draws the plots.
func detection(p programs) ([]figure, error) {
	table, err := p.script("compare", "-images", "docs/images")
	return []figure{{measurements, "detection", table}}, err
}

// comparedRow is a row of a table that compares heartbeat with another program.
type comparedRow struct{ situation, measure, heartbeat, rival string }

// parseComparison reads the first table of the text. A row without a situation has that of the row above.
func parseComparison(text string) (rows []comparedRow) {
	_, body, _ := strings.Cut(text, "--:|\n")
	situation := ""
	for line := range strings.Lines(body) {
		cells := strings.Split(strings.TrimPrefix(line, "|"), "|")
		if len(cells) < 5 {
			break
		}
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		situation = cmp.Or(cells[0], situation)
		rows = append(rows, comparedRow{situation, cells[1], cells[2], cells[3]})
	}
	return rows
}

func smallClusters(p programs) ([]figure, error) {
	text := header(3, "Nodes", "Situation", "Measure", "heartbeat", "memberlist")
	for _, size := range []struct{ nodes, situations string }{
		{"3", "power-loss"}, {"5", "power-loss"}, {"10", "power-loss|second-outage|loss-40|tcp-only"},
	} {
		table, err := p.script("compare", "-nodes", size.nodes, "-only", "^("+size.situations+")$")
		if err != nil {
			return nil, err
		}
		previous := ""
		for _, r := range parseComparison(table) {
			if r.situation == previous {
				text += row("", "", r.measure, r.heartbeat, r.rival)
			} else {
				text += row(size.nodes, r.situation, r.measure, r.heartbeat, r.rival)
			}
			previous = r.situation
		}
	}
	return []figure{{measurements, "small", text}}, nil
}

func topologies(p programs) ([]figure, error) {
	table, err := p.script("topologies", "-seeds", "701", "-targets=false")
	return []figure{{measurements, "topologies", table}}, err
}
