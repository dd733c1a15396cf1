package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// rival is a program for which the README has a table. Its rows come from one table of measurements.md, and must
// include those that the rival wins.
type rival struct {
	name, method, command string
	after                 string // the table is the first one after this text
	headlines             []headline
}

type headline struct{ title, situation, measure, unit string }

const (
	onlyTCP      = "Only TCP passes, and a host loses power"
	untilCorrect = "seconds until all views are right"
	idleCPU      = "CPU, ms" // it varies more between runs than between the programs, so neither is marked as better
)

var rivals = []rival{
	{
		name: "memberlist", method: "30 simulated nodes, 10 runs", command: "make figures PARTS=detection",
		after: "<!-- figure: detection -->",
		headlines: []headline{
			{"Detect a killed process", "A process is killed", "seconds to failed, p50", " s"},
			{"Detect a dead host", "A host loses power", "seconds to failed, p50", " s"},
			{"False positives per run when one host loses 60% of its links",
				"One host cannot reach 60% of the others for 2 min", "false positives per run", ""},
			{"Heal a one-minute split, watched for 30 s",
				"A split in half for 1 min, and the next 30 s", "seconds to heal, median", " s"},
			{"Where only TCP passes: detect a dead host, p99", onlyTCP, "seconds to failed, p99", " s"},
			{"Where only TCP passes: packets per node and second", onlyTCP, "packets per node and second", ""},
		},
	},
	{
		name: "Serf", method: "150 real agents on two saturated cores; two clusters, and one of Serf", command: "sudo make overload",
		after: "### Overload\n",
		headlines: []headline{
			{"Both sides know a split", "A split", untilCorrect, " s"},
			{"Detect a dead zone", "A dead zone", untilCorrect, " s"},
			{"Recover after all agents have paused for 12 s", "After all agents have paused for 12 s", untilCorrect, " s"},
			{"Wrong verdicts in the whole run", "All phases", "wrong verdicts", ""},
			{"Packets per agent and second, just after the start", "Idle, just after the start", "packets", ""},
			{"Idle CPU time per agent and second", "Idle, just after the start", idleCPU, " ms"},
			{"Memory per agent after the run", "All phases", "private memory at the end, MB", " MB"},
		},
	},
}

// evidence copies the README's tables from measurements.md. It measures nothing, so it can follow "make overload".
func evidence(programs) ([]figure, error) {
	page, err := os.ReadFile(measurements)
	if err != nil {
		return nil, err
	}
	text, err := evidenceTables(string(page))
	return []figure{{readme, "evidence", text}}, err
}

func evidenceTables(page string) (string, error) {
	var tables []string
	for _, r := range rivals {
		table, err := r.table(page)
		if err != nil {
			return "", err
		}
		tables = append(tables, table)
	}
	return strings.Join(tables, "\n"), nil
}

// versionLine begins the label below a table.
var versionLine = regexp.MustCompile(`(?m)^Version [^\s,]*[^\s,.]`)

func (r rival) table(page string) (string, error) {
	_, section, _ := strings.Cut(page, r.after)
	version := versionLine.FindString(section)
	if version == "" {
		return "", fmt.Errorf("%s has no line that begins with Version after %q", measurements, r.after)
	}
	rows := parseComparison(section)
	text := header(1, r.method, "heartbeat", r.name)
	for _, h := range r.headlines {
		i := slices.IndexFunc(rows, func(c comparedRow) bool { return c.situation == h.situation && c.measure == h.measure })
		if i < 0 {
			return "", fmt.Errorf("%s has no row %q for %q: update the headlines", measurements, h.measure, h.situation)
		}
		ours, theirs := rows[i].heartbeat, rows[i].rival
		if h.measure == idleCPU {
			text += row(h.title, ours+h.unit, theirs+h.unit)
			continue
		}
		text += row(h.title, headlineCell(ours, theirs, h.unit), headlineCell(theirs, ours, h.unit))
	}
	return text + fmt.Sprintf("\n%s, by `%s`.\n", version, r.command), nil
}

// headlineCell makes a value bold if all of its range is below the other's. A value that is no number means "never".
func headlineCell(value, other, unit string) string {
	_, high, err := parseRange(value)
	if err != nil {
		return value
	}
	if otherLow, _, err := parseRange(other); err != nil || high < otherLow {
		return "**" + value + unit + "**"
	}
	return value + unit
}

// parseRange parses a number, or a range such as "8.0 to 8.8".
func parseRange(cell string) (low, high float64, err error) {
	ends := strings.Split(cell, " to ")
	low, err = strconv.ParseFloat(ends[0], 64)
	if err != nil {
		return 0, 0, err
	}
	high, err = strconv.ParseFloat(ends[len(ends)-1], 64)
	return low, high, err
}
