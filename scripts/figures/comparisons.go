package main

import (
	"cmp"
	"fmt"
	"os"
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
	page, err := os.ReadFile(measurements)
	if err != nil {
		return nil, err
	}
	excerpt, err := evidence(table, string(page))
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

// realHeadlines are rows of the table of real agents, which "make overload" measures.
var realHeadlines = []struct{ title, row string }{
	{"Both sides know a split", "| A split | seconds until all views are right | "},
	{"Detect a dead zone", "| A dead zone | seconds until all views are right | "},
	{"A cold start", "| A cold start | seconds from the last start until all views are right | "},
}

// evidence selects the README's rows from compare's table, and from the page that has the table of real agents.
func evidence(table, page string) (string, error) {
	rows := parseComparison(table)
	text := header(1, "With default settings", "heartbeat", "memberlist", "Serf")
	text += row("*30 simulated nodes, 10 runs*", "", "", "")
	for _, h := range headlines {
		i := slices.IndexFunc(rows, func(r comparedRow) bool { return r.situation == h.situation && r.measure == h.measure })
		if i < 0 {
			return "", fmt.Errorf("compare printed no row %q for %q: update the headlines", h.measure, h.situation)
		}
		r := rows[i]
		text += row(h.title, headlineCell(r.heartbeat, r.memberlist, h.unit), headlineCell(r.memberlist, r.heartbeat, h.unit), "")
	}
	text += row("*150 real agents on two busy cores; three runs, and one of Serf*", "", "", "")
	for _, h := range realHeadlines {
		_, rest, found := strings.Cut(page, h.row)
		line, _, _ := strings.Cut(rest, " |\n")
		ours, serf, complete := strings.Cut(line, " | ")
		if !found || !complete {
			return "", fmt.Errorf("%s has no row %q: update the headlines", measurements, h.row)
		}
		text += row(h.title, headlineCell(ours, serf, " s"), "", headlineCell(serf, ours, " s"))
	}
	return text, nil
}

// headlineCell makes the lower of two values bold. A value that is no number stands for "never".
func headlineCell(value, rival, unit string) string {
	number, err := upperEnd(value)
	if err != nil {
		return value
	}
	if other, err := upperEnd(rival); err != nil || number < other {
		return "**" + value + unit + "**"
	}
	return value + unit
}

// upperEnd parses a number, or the end of a range such as "8.0 to 8.8".
func upperEnd(cell string) (float64, error) {
	return strconv.ParseFloat(cell[strings.LastIndex(cell, " ")+1:], 64)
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
