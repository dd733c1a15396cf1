package live

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/scenario"
)

// pauseSlack is how much longer than planned an agent may find its pause. It measures from its last sign of life, which
// in an idle agent can be a second old.
const pauseSlack = 1500 * time.Millisecond

// reportedPause reads an agent's event about a pause, which is its own or one that it has heard of.
func reportedPause(ev httpapi.Event, plan *scenario.Plan, zero time.Time) (p engine.Pause, ok bool) {
	began, badTime := time.Parse(time.RFC3339Nano, ev.Fields["began"])
	ms, badLength := strconv.Atoi(ev.Fields["duration_ms"])
	p = engine.Pause{Node: slices.Index(plan.Nodes, ev.Node), At: began.Sub(zero), For: time.Duration(ms) * time.Millisecond}
	return p, badTime == nil && badLength == nil && p.Node >= 0
}

// unplanned returns the reported pauses that the plan does not account for, each once and in the order of time.
func unplanned(reported []engine.Pause, plan *scenario.Plan) (pauses []engine.Pause) {
	slices.SortFunc(reported, func(a, b engine.Pause) int { return cmp.Or(cmp.Compare(a.At, b.At), a.Node-b.Node) })
	for _, p := range reported {
		from, to := max(p.At, 0), min(p.At+p.For, plan.End)
		repeats := func(earlier engine.Pause) bool { return earlier.Node == p.Node && p.At < earlier.At+earlier.For/2 }
		if from >= to || slices.ContainsFunc(pauses, repeats) {
			continue
		}
		if planned := plannedPause(plan, p.Node, from, to); planned == 0 || to-from > planned+pauseSlack {
			pauses = append(pauses, p)
		}
	}
	return pauses
}

// plannedPause returns for how much of a period the plan pauses a node.
func plannedPause(plan *scenario.Plan, node int, from, to time.Duration) (total time.Duration) {
	truth := scenario.NewTruth(plan)
	for i, a := range plan.Actions {
		truth.Apply(a)
		next := plan.End
		if i+1 < len(plan.Actions) {
			next = plan.Actions[i+1].At
		}
		if truth.Frozen(node) {
			total += max(0, min(next, to)-max(a.At, from))
		}
	}
	return total
}
