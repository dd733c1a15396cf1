package report

import (
	"slices"
	"strings"

	"heartbeat/gossip"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// withAdded returns the arms, each followed by the runs of its added faults.
func withAdded(arms []result.Arm) (all []result.Arm) {
	for _, arm := range arms {
		all = append(all, arm)
		if arm.Extra != nil {
			all = append(all, result.Arm{Label: arm.Label + ", extra runs", Result: arm.Extra})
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

// withDetector adds to an arm's name what its nodes are, if the arms differ in that and the name does not say it. The
// word memberlist alone does not: the detector of that name is a heartbeat node, but the preset is upstream.
func withDetector(name string, arms []result.Arm, arm int) string {
	r := arms[arm].Result
	if !slices.ContainsFunc(arms, func(a result.Arm) bool { return a.Result.Scenario.Detector != r.Scenario.Detector }) {
		return name
	}
	words := []string{"heartbeat"}
	switch r.Scenario.Detector {
	case scenario.Upstream:
		words = []string{"upstream", "memberlist"}
	case gossip.DetectorMemberlist:
		words = []string{"heartbeat node"}
	}
	words = slices.DeleteFunc(words, func(word string) bool { return strings.Contains(name, word) })
	if len(words) == 0 {
		return name
	}
	return name + " (" + strings.Join(words, " ") + ")"
}
