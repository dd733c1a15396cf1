package status

import (
	"maps"
	"slices"

	"heartbeat/gossip/internal/component"
)

var _ = component.DeclareProblems(map[string]component.ProblemType{
	"timing_differs": {Severity: component.Advice, Subject: "timing", PerNode: true,
		Message: "the timing on $nodes ($timing) differs from that of other members ($usual), " +
			"which can cause false positives; give all members the same",
		Command: "heartbeat config show", RunOn: "$node"},
})

// otherTimings finds the members whose timing is not the most common one.
func otherTimings(self, own string, reports map[string]*message) (findings []Finding) {
	members := map[string][]string{own: {self}}
	for member, report := range reports {
		timing := clip(report.Timing)
		members[timing] = append(members[timing], member)
	}
	if delete(members, ""); len(members) < 2 {
		return nil
	}
	timings := slices.Sorted(maps.Keys(members)) // so that every node breaks a tie alike
	slices.SortStableFunc(timings, func(a, b string) int { return len(members[b]) - len(members[a]) })
	for _, timing := range timings[1:] {
		args := map[string]string{"timing": timing, "usual": timings[0]}
		findings = append(findings, classify(component.Problem{Code: "timing_differs", Args: args}, members[timing]...))
	}
	return findings
}
