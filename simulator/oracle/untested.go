package oracle

import (
	"cmp"
	"slices"

	"heartbeat/simulator/scenario"
)

// WhyUntested says why nothing in the scenario can break an expectation, or returns "".
func WhyUntested(sc *scenario.Scenario, e *scenario.Expectation, runs []RunResult) string {
	anyRun := func(is func(RunResult) bool) bool { return slices.ContainsFunc(runs, is) }
	switch {
	case e.FalseAlarms != nil:
		held := slices.ContainsFunc(sc.Timeline, func(s scenario.Step) bool { return s.Pause != nil || s.Stall != nil })
		if !held && (e.FalseAlarms.About == scenario.Frozen || e.FalseAlarms.Observers == scenario.Frozen) {
			return "no step pauses or slows a node"
		}
		if sc.Network.Loss >= HeavyLoss {
			return "from 50% loss on, every verdict counts as justified"
		}
	case e.BriefOutages != nil:
		brief := cmp.Or(sc.BriefOutage, scenario.DefaultBriefOutage)
		cuts := slices.ContainsFunc(sc.Timeline, func(s scenario.Step) bool {
			return cutsLinks(&s) && (s.For.Min <= brief || s.Flap != nil && s.Flap.Down <= brief)
		})
		tested := anyRun(func(r RunResult) bool { return r.Verdicts.Brief > 0 || cuts && len(r.Partitions) > 0 })
		if !tested {
			return "no step cuts a node off for " + brief.String() + " or less (brief_outage)"
		}
	case e.Justified != nil:
		if !anyRun(func(r RunResult) bool { return len(r.Partitions)+r.Verdicts.Justified.Sum() > 0 }) {
			return "no step cuts a node off"
		}
	case e.Misrouted != nil:
		misrouted := func(s Routed) bool { return s.Service == e.Misrouted.Service && len(s.Misrouted) > 0 }
		if !anyRun(func(r RunResult) bool { return slices.ContainsFunc(r.Services, misrouted) }) {
			return "no step makes an instance unhealthy or unreachable"
		}
	case e.Holders != nil:
		if sc.Cluster.Leads.Candidates[e.Holders.Lead].Size(sc.Cluster.Nodes) <= e.Holders.Max {
			return "there are too few candidates to exceed the limit"
		}
		return whyUndisturbed(sc, e.Holders.Lead, runs)
	case e.Unheld != nil:
		return whyUndisturbed(sc, e.Unheld.Lead, runs)
	case e.Converged != nil, e.Missing != nil:
		if len(sc.Timeline) == 0 && sc.Network.Loss == 0 {
			return "the timeline has no fault"
		}
	}
	return ""
}

func cutsLinks(s *scenario.Step) bool {
	if l := s.Link; l != nil {
		blocks := l.Cut || l.Reject || l.Reset
		return blocks || l.Loss >= HeavyLoss
	}
	return s.Partition != nil
}

// whyUndisturbed returns a reason if no fault touches an election.
func whyUndisturbed(sc *scenario.Scenario, lead string, runs []RunResult) string {
	for i := range runs {
		plan, err := sc.Resolve(runs[i].Seed)
		if err != nil || plan.Base.Loss > 0 {
			return ""
		}
		involved := func(node int) bool {
			return slices.Contains(plan.Voters, node) || slices.Contains(plan.Candidates[lead], node)
		}
		for _, a := range plan.Actions {
			nodes := []int{a.Node}
			if a.Fault != nil {
				nodes = a.Fault.Victims()
			}
			if slices.ContainsFunc(nodes, involved) {
				return ""
			}
		}
	}
	return "no step hits a voter or a candidate"
}
