package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

func finishedRuns(r *result.Result) int { return r.Summary.Runs - r.Summary.BrokenOff }

func abortedRuns(arms []result.Arm) (n int) {
	for _, arm := range arms {
		n += arm.Result.Summary.BrokenOff
	}
	return n
}

func hasLeads(r *result.Result) bool {
	return slices.ContainsFunc(r.Runs, func(run oracle.RunResult) bool { return len(run.Leads) > 0 })
}

func hasServices(r *result.Result) bool {
	return slices.ContainsFunc(r.Runs, func(run oracle.RunResult) bool { return len(run.Services) > 0 })
}

// justified counts the verdicts on running nodes that are no false positives, because no path led to the node.
func justified(r *result.Result) int {
	c, _ := countOf(&r.Summary, "justified")
	return c.Total
}

// cutOffText says what can have justified a verdict on a running node.
func cutOffText(arms ...result.Arm) string {
	if slices.ContainsFunc(arms, func(a result.Arm) bool { return a.Result.Scenario.Lossy }) {
		return "cut off or behind at least 50% loss"
	}
	return "cut off"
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

// missedMeasures names what the failed expectations bound, each once. Runs that did not finish fail all, and name none.
func missedMeasures(r *result.Result) (names []string) {
	if r.Partial || r.Summary.BrokenOff > 0 {
		return nil
	}
	for _, c := range r.Checks {
		name := cmp.Or(c.Measure, c.Expected)
		if !c.Holds && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// headlineText names what failed, or else gives the false positives, with the time in which they could occur. The
// other verdicts on running nodes follow, because a fault that is bad enough has no false positives.
func headlineText(r *result.Result) string {
	size := fmt.Sprintf("%s of %s", many(len(r.Runs), "run"), many(r.Scenario.Nodes, "node"))
	if finishedRuns(r) == 0 {
		return "nothing was measured (" + size + ")"
	}
	c, _ := countOf(&r.Summary, "false_alarms")
	wrong, hours := many(c.Total, "false positive"), figure(oracle.NodeHours(r.Runs))+" node-hours"
	others := ""
	if n := justified(r); n > 0 {
		others = fmt.Sprintf("; running nodes declared failed %s while %s", many(n, "time"), cutOffText(result.Arm{Result: r}))
		size += ", " + hours
	} else {
		wrong += " in " + hours
	}
	names := missedMeasures(r)
	if i := slices.Index(names, "false positives"); i >= 0 {
		names[i] = wrong
	}
	return cmp.Or(strings.Join(names, ", "), wrong) + others + " (" + size + ")"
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
