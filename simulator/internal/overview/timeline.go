package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// maxGroups bounds the rows of a timeline. The last one takes all remaining nodes.
const maxGroups = 6

// victimsOf returns the nodes that some steps hit.
func victimsOf(plan *scenario.Plan, steps []int) (victims []int) {
	for _, a := range plan.Actions {
		stops := a.Verb == scenario.Kill || a.Verb == scenario.Leave
		if stops && slices.Contains(steps, a.Step) {
			victims = append(victims, a.Node)
		}
	}
	for _, f := range plan.Faults {
		if slices.Contains(steps, f.Step) {
			victims = append(victims, f.Victims()...)
		}
	}
	return union(victims)
}

func union(sets ...[]int) []int {
	nodes := slices.Concat(sets...)
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// severity ranks a run by its figures in the table, the most serious first: missed expectations, false positives, the
// longest time without a leader, failed and then unreachable nodes, the longest wrong service list, and the slowest
// verdict.
func severity(run *oracle.RunResult, checks []oracle.Outcome) []float64 {
	var missed, leaderless, failed, unreachable, routing, slowest float64
	for _, c := range checks {
		if slices.Contains(c.Seeds, run.Seed) {
			missed++
		}
	}
	for _, f := range run.Faults {
		leaderless = max(leaderless, float64(f.Leaderless.Longest))
		routing = max(routing, float64(f.Misrouted.Longest), float64(f.Missing.Longest))
		for _, s := range []oracle.Side{f.Victims, f.Reverse, f.Bystanders, f.Excused} {
			failed += float64(s.FailedIn * len(s.FailedNodes.Nodes()))
			unreachable += float64(s.UnreachableIn * len(s.UnreachableNodes.Nodes()))
			slowest = max(slowest, float64(s.Failed.Max))
		}
	}
	return []float64{missed, float64(run.Verdicts.False()), leaderless, failed, unreachable, routing, slowest}
}

// worstSeed returns the seed of the worst run in any result, among the seeds that all of them finished.
func worstSeed(results []*result.Result) (seed uint64, found bool) {
	finishedIn := map[uint64]int{}
	for _, res := range results {
		for _, run := range finished(res.Runs) {
			finishedIn[run.Seed]++
		}
	}
	var worst []float64
	for _, res := range results {
		for _, run := range finished(res.Runs) {
			rank := severity(&run, res.Checks)
			if finishedIn[run.Seed] >= len(results) && slices.Compare(rank, worst) > 0 {
				seed, worst = run.Seed, rank
			}
		}
	}
	return seed, worst != nil
}

// SetTimelines gives all results a timeline of the same seed, if they share one. Result i is of scenario i.
func SetTimelines(scenarios []*scenario.Scenario, results ...*result.Result) (err error) {
	seed, found := worstSeed(results)
	if !found {
		return nil
	}
	for i, res := range results {
		k := slices.IndexFunc(res.Runs, func(run oracle.RunResult) bool { return run.Seed == seed })
		res.Timeline, err = timeline(scenarios[i], res, &res.Runs[k])
		if err != nil {
			return err
		}
	}
	return nil
}

func timeline(sc *scenario.Scenario, res *result.Result, run *oracle.RunResult) (*result.Timeline, error) {
	plan, err := sc.Resolve(run.Seed)
	if err != nil {
		return nil, err
	}
	t := &result.Timeline{Seed: run.Seed}
	faultsOf := make([]string, len(plan.Nodes)) // the labels of those that hit each node
	for _, line := range res.Faults {
		if spans := activeSpans(plan, line.Steps); len(spans) > 0 {
			t.Faults = append(t.Faults, result.Lane{Label: line.Label, Spans: spans})
		}
		if !slices.ContainsFunc(line.Rows, func(r result.Row) bool { return r.Unreachable.In+r.Failed.In > 0 }) {
			continue
		}
		for _, node := range victimsOf(plan, line.Steps) {
			faultsOf[node] += line.Label
		}
	}
	t.Groups = groupsOf(sc, run.Heat, faultsOf)
	t.Leaders = leadersOf(run.Leads)
	return t, nil
}

// leadersOf returns a lane for each lead and each node that had it, or an empty one if none did.
func leadersOf(leads []oracle.Led) (lanes []result.Lane) {
	for _, led := range leads {
		if len(led.Terms) == 0 {
			lanes = append(lanes, result.Lane{Label: "nobody leads " + led.Lead})
		}
		nodes := slices.Sorted(maps.Keys(led.Terms))
		slices.SortStableFunc(nodes, func(a, b string) int { return cmp.Compare(led.Terms[a][0][0], led.Terms[b][0][0]) })
		for _, node := range nodes {
			lanes = append(lanes, result.Lane{Label: node + " leads " + led.Lead, Spans: slices.Clone(led.Terms[node])})
		}
	}
	for len(lanes) > maxGroups {
		last := len(lanes) - 2
		lanes = append(lanes[:last], result.Lane{Label: "other leaders", Spans: merged(append(lanes[last].Spans, lanes[last+1].Spans...))})
	}
	return lanes
}

// activeSpans returns when the steps' faults were on, or their nodes down.
func activeSpans(plan *scenario.Plan, steps []int) (spans []result.Span) {
	type subject struct {
		fault *scenario.Fault
		node  int
	}
	seconds := func(d time.Duration) oracle.Number { return oracle.Number(d.Seconds()) }
	open := map[subject]int{}
	for _, a := range plan.Actions {
		key := subject{a.Fault, a.Node}
		i, isOpen := open[key]
		switch ends := a.Verb == scenario.Off || a.Verb == scenario.Start; {
		case ends && isOpen:
			spans[i][1] = seconds(a.At)
			delete(open, key)
		case !ends && slices.Contains(steps, a.Step):
			open[key], spans = len(spans), append(spans, result.Span{seconds(a.At), seconds(a.At)})
		}
	}
	return merged(spans)
}

func merged(spans []result.Span) (out []result.Span) {
	slices.SortFunc(spans, func(a, b result.Span) int { return cmp.Compare(a[0], b[0]) })
	for _, s := range spans {
		if last := len(out) - 1; last >= 0 && s[0] <= out[last][1] {
			out[last][1] = max(out[last][1], s[1])
		} else {
			out = append(out, s)
		}
	}
	return out
}

// common returns the periods in which all the nodes have a span.
func common(spans map[string][]result.Span, nodes []int) []result.Span {
	shared := []result.Span{{0, never}}
	for _, node := range nodes {
		var next []result.Span
		for _, a := range shared {
			for _, b := range spans[scenario.NodeName(node)] {
				if from, to := max(a[0], b[0]), min(a[1], b[1]); from < to {
					next = append(next, result.Span{from, to})
				}
			}
		}
		shared = merged(next)
	}
	return shared
}

// groupsOf puts nodes together that the same faults hit, and that got as far: unreachable, or failed.
func groupsOf(sc *scenario.Scenario, heat oracle.Heat, faultsOf []string) []result.Group {
	unreachable, failed := heatSpans(heat, heat.Unreachable), heatSpans(heat, heat.Rows)
	var groups []result.Group
	var keys []string
	var members [][]int
	for node, labels := range faultsOf {
		name := scenario.NodeName(node)
		if len(unreachable[name])+len(failed[name]) == 0 {
			continue
		}
		key := fmt.Sprint(labels, len(failed[name]) > 0)
		i := slices.Index(keys, key)
		if i < 0 && len(keys) < maxGroups {
			keys, groups, members = append(keys, key), append(groups, result.Group{}), append(members, nil)
		}
		if i < 0 {
			i = len(keys) - 1
		}
		members[i] = append(members[i], node)
		groups[i].Unreachable = merged(append(groups[i].Unreachable, unreachable[name]...))
		groups[i].Failed = merged(append(groups[i].Failed, failed[name]...))
	}
	hit := func(labels string) bool { return labels != "" }
	for i, nodes := range members {
		g := &groups[i]
		g.Name, g.Nodes = groupName(sc, nodes), len(nodes)
		g.AllUnreachable, g.AllFailed = common(unreachable, nodes), common(failed, nodes)
		spared := !slices.ContainsFunc(nodes, func(node int) bool { return hit(faultsOf[node]) })
		if spared && slices.ContainsFunc(faultsOf, hit) {
			g.Name = cmp.Or(ShortName(sc, nodes), fmt.Sprintf("%d of %s", len(nodes), theRest))
		}
	}
	return groups
}

// heatSpans returns, by node, the periods in which a row's count is not 0.
func heatSpans(heat oracle.Heat, rows []oracle.HeatRow) map[string][]result.Span {
	spans := map[string][]result.Span{}
	for _, row := range rows {
		for i, step := range row.Steps {
			until := heat.Buckets
			if i+1 < len(row.Steps) {
				until = row.Steps[i+1][0]
			}
			if step[1] > 0 {
				spans[row.Node] = append(spans[row.Node], result.Span{oracle.Number(step[0]) * heat.Bucket, oracle.Number(until) * heat.Bucket})
			}
		}
	}
	return spans
}
