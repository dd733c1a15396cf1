package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// detection has the table of compare, which also draws the plots, and the README's excerpt.
func detection(p programs) ([]figure, error) {
	table, err := p.script("compare", "-images", "docs/images")
	if err != nil {
		return nil, err
	}
	excerpt, err := evidence(table)
	return []figure{{measurements, "detection", table}, {readme, "detection", excerpt}}, err
}

// comparedRow is a row of compare's table.
type comparedRow struct{ situation, measure, heartbeat, memberlist string }

func parseComparison(table string) (rows []comparedRow) {
	_, body, _ := strings.Cut(table, "--:|\n")
	situation := ""
	for line := range strings.Lines(body) {
		cells := strings.Split(strings.TrimPrefix(line, "| "), " | ")
		if len(cells) < 5 {
			break
		}
		situation = cmp.Or(cells[0], situation)
		rows = append(rows, comparedRow{situation, cells[1], cells[2], cells[3]})
	}
	return rows
}

var headlines = []struct{ title, situation, measure, unit string }{
	{"Detect a killed process", "A process is killed", "seconds to failed, p50", " s"},
	{"Detect a dead host", "A host loses power", "seconds to failed, p50", " s"},
	{"False positives per run when one host loses 60% of its links",
		"One host cannot reach 60% of the others for 2 min", "false positives per run", ""},
	{"Heal a one-minute split, watched for 30 s",
		"A split in half for 1 min, and the next 30 s", "seconds to heal, median", " s"},
	{"Detect a dead host where only TCP passes, p99",
		"Only TCP passes, and a host loses power", "seconds to failed, p99", " s"},
}

// evidence selects the README's rows from compare's table.
func evidence(table string) (string, error) {
	rows := parseComparison(table)
	text := header(1, "30 simulated nodes, 10 runs, default settings", "heartbeat", "memberlist")
	for _, h := range headlines {
		i := slices.IndexFunc(rows, func(r comparedRow) bool { return r.situation == h.situation && r.measure == h.measure })
		if i < 0 {
			return "", fmt.Errorf("compare printed no row %q for %q: update the headlines", h.measure, h.situation)
		}
		r := rows[i]
		text += row(h.title, headlineCell(r.heartbeat, r.memberlist, h.unit), headlineCell(r.memberlist, r.heartbeat, h.unit))
	}
	return text, nil
}

// headlineCell makes the lower of two values bold. A value that is no number stands for "never".
func headlineCell(value, rival, unit string) string {
	number, err := strconv.ParseFloat(value, 64)
	if err != nil {
		return value
	}
	if other, err := strconv.ParseFloat(rival, 64); err != nil || number < other {
		return "**" + value + unit + "**"
	}
	return value + unit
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
				text += row("", "", r.measure, r.heartbeat, r.memberlist)
			} else {
				text += row(size.nodes, r.situation, r.measure, r.heartbeat, r.memberlist)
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
