package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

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

// missedMeasures names what the failed expectations bound, each once. Runs that did not finish fail all, and name none.
func missedMeasures(results ...*result.Result) (names []string) {
	for _, r := range results {
		if r.Partial || r.Summary.BrokenOff > 0 {
			continue
		}
		for _, c := range r.Checks {
			name := cmp.Or(c.Measure, c.Expected)
			if !c.Holds && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// headlineText names what failed, or else gives the false positives, with the time in which they could occur.
func headlineText(r *result.Result) string {
	size := fmt.Sprintf("%s of %s", many(len(r.Runs), "run"), many(r.Scenario.Nodes, "node"))
	if len(r.Runs) == 0 || allAborted(r) {
		return "nothing was measured (" + size + ")"
	}
	c, _ := countOf(&r.Summary, "false_alarms")
	exposure := fmt.Sprintf("%s in %s node-hours", many(c.Total, "false positive"), figure(oracle.NodeHours(r.Runs)))
	names := missedMeasures(r)
	if i := slices.Index(names, "false positives"); i >= 0 {
		names[i] = exposure
	}
	return cmp.Or(strings.Join(names, ", "), exposure) + " (" + size + ")"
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
