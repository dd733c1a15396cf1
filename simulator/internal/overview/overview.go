// Package overview condenses the judged runs of a scenario into what a report shows first: the table of faults, and the
// timeline of the worst run. Both are stored in the result, because a report is printed without the scenario.
package overview

import (
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// Add adds the table of faults and the timeline to a result that has its checks.
func Add(sc *scenario.Scenario, res *result.Result) (err error) {
	if res.Faults, err = FaultLines(sc, res.Runs); err != nil {
		return err
	}
	return SetTimelines([]*scenario.Scenario{sc}, res)
}
