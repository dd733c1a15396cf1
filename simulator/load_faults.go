package simulator

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// MinFaultNodes is the smallest cluster whose load can be measured during faults: one node in each of three zones.
const MinFaultNodes = 3

// faultScenario takes the name, the last node of each zone and the first of the next, and the timeline. Its warmup lets
// the gossip about joins end where nodes cannot start converged.
const faultScenario = `version: 1
name: %s
cluster: {nodes: %[6]d, warmup: 35s, join: {converged: true}}
zones: {a: {nodes: n1..n%[2]d}, b: {nodes: n%[3]d..n%[4]d}, c: {nodes: n%[5]d..n%[6]d}}
network: {latency: 1ms, jitter: 500us}
timeline: [%[7]s]
`

// loadFault is a situation in which load is measured. set takes precedence over the user's overrides.
type loadFault struct {
	name, step string
	set        []string
}

const coldStart = "cold-start"

var loadFaults = []loadFault{
	{"dead-zone", "{at: 0s, kill: {nodes: c, machine: true}}", []string{"duration=40s"}},
	{"split", "{at: 0s, for: 45s, partition: {groups: [c]}}", []string{"duration=75s"}},
	{"zones-apart", "{at: 0s, for: 60s, link: {from: a, to: b, cut: true, both: true}}", []string{"duration=60s"}},
	{"slow-nodes", "{at: 0s, for: 60s, stall: {nodes: 10%, late: 500ms..2500ms}}", []string{"duration=60s"}},
	{coldStart, "", []string{"duration=30s", "converged=false", "cluster.warmup=0s"}},
}

// LoadFaults returns the names of the faults during which LoadCurve can measure.
func LoadFaults() (names []string) {
	for _, f := range loadFaults {
		names = append(names, f.name)
	}
	return names
}

// faultExperiments returns an experiment for each fault and cluster size, named after the fault.
func faultExperiments(opts LoadOptions, set []string) ([]*Experiment, error) {
	for _, name := range opts.Faults {
		if !slices.Contains(LoadFaults(), name) {
			return nil, fmt.Errorf("unknown fault %q: use %s", name, strings.Join(LoadFaults(), ", "))
		}
	}
	var experiments []*Experiment
	for _, f := range loadFaults {
		if !slices.Contains(opts.Faults, f.name) {
			continue
		}
		for _, n := range slices.Compact(slices.Sorted(slices.Values(opts.FaultNodes))) {
			if n < MinFaultNodes {
				return nil, fmt.Errorf("%d nodes cannot fill three zones: measure faults with %d or more", n, MinFaultNodes)
			}
			text := fmt.Sprintf(faultScenario, f.name, n/3, n/3+1, n-n/3, n-n/3+1, n, f.step)
			e, err := Parse(f.name+".yaml", []byte(text), slices.Concat(set, f.set, []string{fmt.Sprint("nodes=", n)})...)
			if err != nil {
				return nil, err
			}
			experiments = append(experiments, e)
		}
	}
	return experiments, nil
}

// measureFaults runs each experiment as it is and with memberlist alone, and adds the results to the curve.
func measureFaults(ctx context.Context, c *result.LoadCurve, experiments []*Experiment, opts Options) error {
	for _, e := range experiments {
		fault, nodes := e.Scenario.Name, e.Scenario.Cluster.Nodes
		label := fmt.Sprintf("%s, nodes=%d", fault, nodes)
		arms := []Arm{{Label: label}, {Label: label + ", memberlist", Set: []string{"detector=" + scenario.Upstream}}}
		both, err := experimentsOf(e, arms)
		if err != nil {
			c.Partial = true
			return err
		}
		done, partial, err := runEach(ctx, both, arms, opts, nil)
		if partial || err != nil {
			c.Partial = true
			return err
		}
		c.Faults = append(c.Faults, result.FaultPoint{
			Fault: fault, Nodes: nodes,
			Measured:   faultLoad(done[0].Result.Runs, fault == coldStart),
			Memberlist: faultLoad(done[1].Result.Runs, fault == coldStart),
		})
	}
	return nil
}

// faultLoad sums up runs. withJoin includes the time before time 0.
func faultLoad(runs []oracle.RunResult, withJoin bool) (f result.FaultLoad) {
	var nodeSeconds oracle.Number
	include := func(l *oracle.Load) {
		nodeSeconds += l.NodeSeconds
		f.Packets += l.NodeSeconds * (l.UDP.PacketsOut + l.TCP.PacketsOut)
		f.Bytes += l.NodeSeconds * oracle.WireBytes(l.UDP, l.TCP)
		f.BusiestSecond = max(f.BusiestSecond, l.BusiestSecond)
		f.BusiestNodeSecond = max(f.BusiestNodeSecond, l.BusiestNodeSecond)
		f.Sockets = max(f.Sockets, l.Sockets)
	}
	for i := range runs {
		run := &runs[i]
		if run.BrokenOff != "" {
			f.BrokenOff = fmt.Sprintf("seed %d was aborted: %s", run.Seed, run.BrokenOff)
			continue
		}
		f.Seeds++
		f.FalsePositives += run.Verdicts.False()
		include(&run.Load)
		if withJoin && run.JoinLoad != nil {
			include(run.JoinLoad)
			f.Joined = max(f.Joined, run.Joined)
		}
	}
	if nodeSeconds > 0 {
		f.Packets /= nodeSeconds
		f.Bytes /= nodeSeconds
	}
	return f
}
