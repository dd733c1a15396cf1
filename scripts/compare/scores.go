package main

import (
	"math"
	"slices"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/stats"
	"heartbeat/simulator/scenario"
)

// score is a figure of one run. Less is better for all of them.
type score struct {
	title string
	// least is the smallest change of the mean that matters.
	least float64
	// pooled scores are rare events, which are also added up over all trials.
	pooled bool
	// of returns NaN if the trial does not measure it.
	of func(t trial, o *observation) float64
}

var scores = []score{
	{title: "wrong verdicts", least: 0.2, pooled: true, of: func(_ trial, o *observation) float64 {
		return float64(o.Run.Verdicts.False() + o.Run.Verdicts.Brief)
	}},
	{title: "needless withdrawals", least: 0.5, pooled: true, of: func(_ trial, o *observation) float64 {
		return float64(o.Run.Withdrawals.Needless)
	}},
	{title: "refutations", least: 2, of: func(_ trial, o *observation) float64 { return float64(o.Run.Refutations) }},
	{title: "seconds to unreachable, median", least: 0.05, of: overCrashes(0.5, unreachableTimes)},
	{title: "seconds to unreachable, slowest", least: 0.05, of: overCrashes(1, unreachableTimes)},
	{title: "seconds to failed, median", least: 0.05, of: overCrashes(0.5, failedTimes)},
	{title: "seconds to failed, slowest", least: 0.05, of: overCrashes(1, failedTimes)},
	{title: "seconds to report the minority", least: 0.5, of: timeToMinority},
	{title: "seconds that a lost node stays listed", least: 0.5, of: timeListed},
	{title: "seconds until all views are right", least: 0.5, of: func(_ trial, o *observation) float64 {
		return float64(min(o.Run.Convergence.Settled, o.Run.End-o.Run.Convergence.LastAction))
	}},
	{title: "packets per node and second", least: 0.1, of: func(_ trial, o *observation) float64 {
		return float64(o.Run.Load.UDP.PacketsOut + o.Run.Load.TCP.PacketsOut)
	}},
	{title: "bytes per node and second", least: 10, of: func(_ trial, o *observation) float64 {
		return float64(o.Run.Load.UDP.BytesOut + o.Run.Load.TCP.BytesOut)
	}},
	{title: "packets in the busiest second", least: 2, of: func(_ trial, o *observation) float64 {
		return float64(o.Run.Load.BusiestSecond)
	}},
	{title: "packets per second at the end", least: 0.5, of: func(t trial, o *observation) float64 {
		if t.cluster != starved { // only an overload outlasts its cause
			return math.NaN()
		}
		return float64(o.Run.Load.FinalPackets)
	}},
}

func unreachableTimes(c *oracle.Crash) []oracle.Number { return c.Unreachable }

func failedTimes(c *oracle.Crash) []oracle.Number {
	return slices.Concat(c.Times, slices.Repeat([]oracle.Number{c.Until - c.At}, c.Undetected))
}

// overCrashes is the mean over a run's crashes of a quantile of the observers' times. An observer that never noticed
// counts until the end of the crash.
func overCrashes(quantile float64, times func(*oracle.Crash) []oracle.Number) func(trial, *observation) float64 {
	return func(_ trial, o *observation) float64 {
		var each []float64
		for _, c := range o.Run.Crashes {
			if sorted := times(&c); len(sorted) > 0 {
				each = append(each, float64(min(sorted[int(quantile*float64(len(sorted)-1))], c.Until-c.At)))
			}
		}
		if len(each) == 0 {
			return math.NaN()
		}
		return stats.Mean(each)
	}
}

// timeToMinority is the mean over the nodes that are cut off. One that never reports it counts until the repair.
func timeToMinority(t trial, o *observation) float64 {
	if t.minority == 0 {
		return math.NaN()
	}
	cut := o.Run.Bands[0].Spans[0]
	var each []float64
	for node := range t.minority {
		at, reported := o.Minority[scenario.NodeName(node)]
		if !reported {
			at = math.Inf(1)
		}
		each = append(each, min(at, float64(cut[1]))-float64(cut[0]))
	}
	return stats.Mean(each)
}

// timeListed is how long another node lists n1 while the first step cuts that off, on average.
func timeListed(t trial, o *observation) float64 {
	if t.minority == 0 && !t.deaf {
		return math.NaN()
	}
	heat, cut := o.Run.Heat, o.Run.Bands[0].Spans[0]
	listed := cut[1] - cut[0]
	for _, row := range heat.Rows {
		for at := cut[0]; at < cut[1] && row.Node == scenario.NodeName(0); at += heat.Bucket {
			listed -= heat.Bucket * oracle.Number(row.At(int(at/heat.Bucket))) / oracle.Number(t.nodes-max(1, t.minority))
		}
	}
	return float64(listed)
}
