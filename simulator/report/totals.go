package report

import (
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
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

const notMeasured = "not measured"

// loadText gives the median traffic of a node.
func loadText(r *result.Result) string {
	if packets, ok := levelOf(&r.Summary, "packets_out"); ok {
		bytes, _ := levelOf(&r.Summary, "wire_bytes_out")
		return fmt.Sprintf("%s packets/s, %s bytes/s", figure(packets.Median.Value), figure(bytes.Median.Value))
	}
	if packets, ok := levelOf(&r.Summary, "udp_packets_out"); ok {
		return figure(packets.Median.Value) + " UDP packets/s"
	}
	return notMeasured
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
