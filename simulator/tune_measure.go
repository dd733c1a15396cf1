package simulator

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/engine/virtual"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/oracle/stats"
	"heartbeat/simulator/scenario"
)

// measure returns all figures of some settings.
func (t *tuner) measure(ctx context.Context, set []string) (*result.TunePoint, error) {
	return t.measureOn(ctx, set, t.seeds, extra{Killed: true, Hung: true, DeadHost: true})
}

// measureOn runs the scenario as written, and the extra faults. The scenario's own dead host counts if it has one and
// the runs last until its verdict, because other faults can delay that.
func (t *tuner) measureOn(ctx context.Context, set []string, seeds []uint64, x extra) (*result.TunePoint, error) {
	runs, err := t.runWhole(ctx, trial{set: set}, seeds)
	if err != nil {
		return nil, err
	}
	own, p := medianTime(runs, "host_detection"), &result.TunePoint{}
	x.DeadHost = own.Never()
	if x != (extra{}) {
		if p, err = t.time(ctx, set, x); err != nil {
			return nil, err
		}
	}
	if !own.Never() {
		p.DeadHost = own
	}
	p.Set, p.Runs = append([]string{}, set...), len(runs)
	for i := range runs {
		p.Wrong += runs[i].Verdicts.Wrong
		p.WrongRuns += min(1, runs[i].Verdicts.Wrong)
		p.Packets += (runs[i].Load.UDP.PacketsOut + runs[i].Load.TCP.PacketsOut) / oracle.Number(len(runs))
	}
	return p, nil
}

// time measures the extra faults and the idle traffic before them, on the scenario's network.
func (t *tuner) time(ctx context.Context, set []string, x extra) (*result.TunePoint, error) {
	e, err := t.e.With(set...)
	if err != nil {
		return nil, err
	}
	cfg, err := virtual.NodeConfig(e.Scenario)
	if err != nil {
		return nil, err
	}
	x.Wait = (10*cfg.ProbeInterval + 2*usualTimeout(e.Scenario, &cfg)).Round(time.Second) + time.Second
	x.Settled = true
	seeds := t.seeds[:measuringSeeds]
	if !x.DeadHost { // candidates are not ranked by the other times, so half the runs will do
		seeds = seeds[:measuringSeeds/2]
	}
	runs, err := t.runWhole(ctx, trial{set: set, extra: x}, seeds)
	if err != nil {
		return nil, err
	}
	p := &result.TunePoint{DeadHost: medianTime(runs, "host_detection")}
	for i := range runs {
		p.IdlePackets += runs[i].Load.IdlePackets / oracle.Number(len(runs))
	}
	if x.Killed {
		p.Crash = medianTime(runs, "process_detection")
	}
	if x.Hung {
		p.Hung = hungTime(e.withExtra(x), runs)
	}
	return p, nil
}

// usualTimeout returns the longest timeout of a suspicion that other members confirm.
func usualTimeout(sc *scenario.Scenario, cfg *gossip.Config) time.Duration {
	scale := float64(cfg.SuspicionMult) * max(1, math.Log10(float64(sc.Cluster.Nodes)))
	longest := time.Duration(scale * float64(cfg.ProbeInterval))
	if sc.Cluster.Detector == gossip.DetectorVerdicts {
		return max(longest, cfg.VerdictSilence, cfg.VerdictStall, cfg.VerdictRestart)
	}
	return longest
}

func (t *tuner) runWhole(ctx context.Context, tr trial, seeds []uint64) ([]oracle.RunResult, error) {
	tr.whole = true
	runs, err := t.run(ctx, tr, seeds)
	for i := range runs {
		if runs[i].BrokenOff != "" {
			return nil, fmt.Errorf("the run of seed %d was aborted: %s", runs[i].Seed, runs[i].BrokenOff)
		}
	}
	return runs, err
}

// medianTime is never if the runs have no such time.
func medianTime(runs []oracle.RunResult, name string) oracle.Number {
	times := oracle.Summarize(runs).Times
	return times[slices.IndexFunc(times, func(t oracle.TimeSummary) bool { return t.Name == name })].P50.Value
}

// hungTime returns the median time to a verdict on the paused process of extra runs.
func hungTime(e *Experiment, runs []oracle.RunResult) oracle.Number {
	times := make([]float64, len(runs))
	for i := range runs {
		times[i] = math.Inf(1)
		for _, f := range runs[i].Faults {
			paused := f.Step != oracle.NoFault && e.Scenario.Timeline[f.Step].Pause != nil
			if paused && f.Victims.Failed.Count > 0 {
				times[i] = float64(f.Victims.Failed.Median)
			}
		}
	}
	slices.Sort(times)
	return oracle.Number(stats.Quantile(times, 0.5))
}

// curveFactors scale the timeouts that the search has found. The cliff is near 0.8, because of the longer faults.
var curveFactors = []float64{0.3, 0.5, 0.7, 1, 1.4}

func (t *tuner) measureCurve(ctx context.Context, c *candidate) error {
	var last []string
	for i, factor := range curveFactors {
		set := c.scaled(factor)
		if i > 0 && slices.Equal(set, last) {
			continue
		}
		p := t.answer.After
		if !slices.Equal(set, p.Set) {
			var err error
			if p, err = t.measureOn(ctx, set, t.seeds, extra{DeadHost: true}); err != nil {
				return err
			}
		}
		t.answer.Curve, last = append(t.answer.Curve, *p), set
	}
	return nil
}
