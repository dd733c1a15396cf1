package simulator

import (
	"slices"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// markInconclusive marks the failed expectations that only runs with an unplanned pause miss. Such a run did not test
// the scenario as written. An expectation that holds despite the pause still holds.
func markInconclusive(expect []scenario.Expectation, res *result.Result) {
	undisturbed := slices.DeleteFunc(slices.Clone(res.Runs), func(r oracle.RunResult) bool { return len(r.UnplannedPauses) > 0 })
	if len(undisturbed) == len(res.Runs) || res.Summary.BrokenOff > 0 {
		return
	}
	for i, without := range oracle.Evaluate(expect, undisturbed) {
		check := &res.Checks[i]
		if !check.Holds && (without.Holds || len(undisturbed) == 0) {
			check.Inconclusive, check.Vary = true, ""
		}
	}
}
