package main

import (
	"fmt"
	"slices"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// measure is one row of a situation.
type measure struct {
	title string
	text  func(*result.Result) string
}

var (
	runsWithVerdict = measure{"runs with a verdict", func(r *result.Result) string {
		return fmt.Sprintf("%.0f", sum(r, hasVerdict))
	}}
	falsePositives      = perRun("false positives per run", func(r *oracle.RunResult) int { return r.Verdicts.False() })
	needlessWithdrawals = perRun("needless withdrawals per run", func(r *oracle.RunResult) int { return r.Withdrawals.Needless })
	bytesSent           = measure{"bytes per node and second", func(r *result.Result) string {
		return fmt.Sprintf("%.0f", byteRate(r))
	}}
	packetsSent = measure{"packets per node and second", func(r *result.Result) string {
		return fmt.Sprintf("%.1f", mean(r, func(run *oracle.RunResult) float64 { return float64(run.Load.UDP.PacketsOut + run.Load.TCP.PacketsOut) }))
	}}
	healing = measure{"seconds to heal, median", func(r *result.Result) string { return seconds(times(r, "settled").P50.Value) }}
)

func perRun(title string, count func(*oracle.RunResult) int) measure {
	return measure{title, func(r *result.Result) string {
		return fmt.Sprintf("%.1f", mean(r, func(run *oracle.RunResult) float64 { return float64(count(run)) }))
	}}
}

// timeTo is the 50th or 99th percentile of the observers' times to a signal. memberlist's only signal counts as both.
func timeTo(signal string, percentile int) measure {
	metric := map[string]string{"unreachable": "unreachable", "failed": "detection"}[signal]
	return measure{fmt.Sprintf("seconds to %s, p%d", signal, percentile), func(r *result.Result) string {
		t := times(r, metric)
		if t.Values == 0 {
			return "no observer"
		}
		if percentile == 99 {
			return seconds(t.P99.Value)
		}
		return seconds(t.P50.Value)
	}}
}

func times(r *result.Result, name string) oracle.TimeSummary {
	return r.Summary.Times[slices.IndexFunc(r.Summary.Times, func(t oracle.TimeSummary) bool { return t.Name == name })]
}

func seconds(n oracle.Number) string {
	if n.Never() {
		return "not within the run"
	}
	return fmt.Sprintf("%.2f", float64(n))
}

func hasVerdict(r *oracle.RunResult) float64 { return float64(min(r.Verdicts.Sum(), 1)) }

func sum(r *result.Result, value func(*oracle.RunResult) float64) (total float64) {
	for i := range r.Runs {
		total += value(&r.Runs[i])
	}
	return total
}

func mean(r *result.Result, value func(*oracle.RunResult) float64) float64 {
	return sum(r, value) / float64(len(r.Runs))
}

// byteRate is the UDP and TCP payload sent per node and second.
func byteRate(r *result.Result) float64 {
	return mean(r, func(run *oracle.RunResult) float64 { return float64(run.Load.UDP.BytesOut + run.Load.TCP.BytesOut) })
}
