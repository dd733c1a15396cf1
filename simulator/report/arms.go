package report

import (
	"slices"
	"strings"

	"heartbeat/gossip"
	"heartbeat/simulator/result"
)

// aboutArms says what was run, and on which engines: first what all arms have in
// common, then of each arm what they do not.
func aboutArms(arms []result.Arm) []string {
	own := make([]string, len(arms))
	// common returns what a text says of all arms; texts that differ go to the arms.
	common := func(text func(*result.Result) string) string {
		first, differ := text(arms[0].Result), false
		for i := range arms {
			differ = differ || text(arms[i].Result) != first
		}
		if !differ {
			return first
		}
		for i := range arms {
			if t := text(arms[i].Result); t != "" && own[i] != "" {
				own[i] += "; " + t
			} else {
				own[i] += t
			}
		}
		return ""
	}
	engines := enginesOf(arms)
	head := "engines " + strings.Join(engines, " and ")
	if len(engines) == 1 {
		head = engines[0] + " engine"
	}
	if nodes := common(nodesText); nodes != "" {
		head += ", " + nodes
	}
	if runs := common(runsText); runs != "" {
		head += "; " + runs
	}
	lines := []string{head}
	for _, text := range []func(*result.Result) string{changedText, overridesText, machineText, tookText, clockText, pauseText} {
		if t := common(text); t != "" {
			lines = append(lines, t)
		}
	}
	for i, text := range own {
		if text != "" {
			lines = append(lines, arms[i].Label+": "+text)
		}
	}
	return lines
}

// withAdded returns the arms, each followed by the runs of its added faults.
func withAdded(arms []result.Arm) (all []result.Arm) {
	for _, arm := range arms {
		all = append(all, arm)
		if arm.Extra != nil {
			all = append(all, result.Arm{Label: arm.Label + ", added faults", Result: arm.Extra})
		}
	}
	return all
}

// briefly says in one line what all arms have in common.
func briefly(arms []result.Arm) string {
	first := arms[0].Result
	shared := func(text func(*result.Result) string) bool {
		return !slices.ContainsFunc(arms, func(a result.Arm) bool { return text(a.Result) != text(first) })
	}
	nodes := func(r *result.Result) string { return many(r.Scenario.Nodes, "node") }
	p := phrases{strings.Join(enginesOf(arms), " and ") + " engine"}
	p.add(shared(nodes), "%s", nodes(first))
	p.add(shared(detectorText) && first.Scenario.Detector != gossip.DetectorVerdicts, "%s", detectorText(first))
	return strings.Join(p, ", ") + "; " + many(len(first.Runs), "run") + " each"
}
