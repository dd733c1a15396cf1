package simulator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// extra names the faults that a sweep or comparison of detectors adds. A longer timeout looks free without a killed
// process and a dead host, and a shorter one without a fault that passes. They get runs of their own, which leave the
// others as they are.
type extra struct {
	Freezes  bool `json:"freezes,omitempty"`
	Killed   bool `json:"killed,omitempty"`
	DeadHost bool `json:"dead_host,omitempty"`
	Hung     bool `json:"hung,omitempty"`
	// Wait is the time for the verdict on each of the last three. 0 means a minute.
	Wait time.Duration `json:"wait,omitempty"`
	// Settled lets the gossip about joins end before time 0, so that the first seconds show the idle traffic.
	Settled bool `json:"settled,omitempty"`
}

// String names the faults.
func (x extra) String() string {
	var names []string
	if x.Freezes {
		names = append(names, "frozen hosts")
	}
	if x.Killed {
		names = append(names, "a killed process")
	}
	if x.DeadHost {
		names = append(names, "a dead host")
	}
	return strings.Join(names, ", ")
}

// planExtra decides on the extra runs before any run begins, so that progress can count them.
func planExtra(exps []*Experiment, arms []Arm, opts Options) (extra, error) {
	var planned []result.Arm
	runs := 0
	for i, e := range exps {
		res, err := describe(e, opts.seedsOf(e), opts.withEngine())
		if err != nil {
			return extra{}, fmt.Errorf("%s: %w", arms[i].Label, err)
		}
		planned = append(planned, result.Arm{Set: arms[i].Set, Result: res})
		runs += opts.seedsOf(e).Len()
	}
	x := extraFor(exps, planned)
	essential := x.DeadHost && settingVaries(planned)
	if opts.OnlyEssentialExtra && !essential {
		return extra{}, nil
	}
	if x == (extra{}) || opts.WantExtra == nil {
		return x, nil
	}
	if !opts.WantExtra(runs, x.String()) {
		return extra{}, nil
	}
	return x, nil
}

// extraFor returns what the arms lack. It is zero unless their detectors differ.
func extraFor(exps []*Experiment, arms []result.Arm) (x extra) {
	differs := func(a result.Arm) bool {
		return slices.ContainsFunc(a.Set, tunesDetector) || detectorsDiffer(arms[0].Result, a.Result)
	}
	if !slices.ContainsFunc(arms, differs) {
		return x
	}
	slow := false
	for i, e := range exps {
		has := func(is func(scenario.Step) bool) bool { return slices.ContainsFunc(e.Scenario.Timeline, is) }
		x.Freezes = x.Freezes || !has(func(s scenario.Step) bool { return s.For.Max > 0 && s.Unwell == nil })
		x.Killed = x.Killed || !has(func(s scenario.Step) bool { return s.Kill != nil && !s.Kill.Machine })
		x.DeadHost = x.DeadHost || !has(func(s scenario.Step) bool { return s.Kill != nil && s.Kill.Machine })
		interval, _ := time.ParseDuration(arms[i].Result.Settings["probe.interval"]) // the node has accepted it
		slow = slow || interval > 2*time.Second
	}
	if slow && (x.Killed || x.DeadHost) {
		x.Wait = 3 * time.Minute
	}
	return x
}

func tunesDetector(key string) bool {
	return slices.Contains([]string{"probe", "suspicion", "verdict", "gossip"}, section(key))
}

// settingVaries reports whether the arms differ in a setting of the detector. The defaults of two different detectors
// do not count.
func settingVaries(arms []result.Arm) bool {
	first := make(map[string]*result.Result) // by detector
	for _, a := range arms {
		detector := a.Result.Scenario.Detector
		if first[detector] == nil {
			first[detector] = a.Result
		}
		if slices.ContainsFunc(a.Set, tunesDetector) || detectorsDiffer(first[detector], a.Result) {
			return true
		}
	}
	return false
}

func detectorsDiffer(a, b *result.Result) bool {
	for key, value := range a.Settings {
		if tunesDetector(key) && b.Settings[key] != value {
			return true
		}
	}
	return a.Scenario.Detector != b.Scenario.Detector
}

// withExtra returns the experiment with the extra faults in place of its timeline and expectations.
func (e *Experiment) withExtra(x extra) *Experiment {
	if x == (extra{}) {
		return e
	}
	sc := *e.Scenario
	sc.Timeline, sc.Expect, sc.Duration = nil, nil, 5*time.Second
	// Each fault takes another node, because one that has been away gets a longer timeout.
	next := func() scenario.Targets {
		number := sc.Cluster.Nodes - len(sc.Timeline)%sc.Cluster.Nodes
		return scenario.Targets{Spans: []scenario.Span{{First: number, Last: number}}}
	}
	if x.Freezes {
		for _, length := range []time.Duration{4 * time.Second, 10 * time.Second} {
			pause := &scenario.Pause{Nodes: next(), Machine: true}
			sc.Timeline = append(sc.Timeline, scenario.Step{At: sc.Duration, For: exactly(length), Pause: pause})
			sc.Duration += length + 16*time.Second
		}
	}
	if x.Settled && (!sc.Cluster.Join.Converged || sc.Cluster.HasLibrary()) {
		sc.Cluster.Warmup = max(sc.Cluster.Warmup, 35*time.Second)
	}
	wait := cmp.Or(x.Wait, time.Minute)
	if x.Killed { // it returns, so that a small cluster keeps its majority
		sc.Timeline = append(sc.Timeline, scenario.Step{At: sc.Duration, Restart: &scenario.Restart{Nodes: next(), Down: wait}})
		sc.Duration += wait + 16*time.Second
	}
	if x.Hung {
		sc.Timeline = append(sc.Timeline, scenario.Step{At: sc.Duration, For: exactly(wait), Pause: &scenario.Pause{Nodes: next()}})
		sc.Duration += wait + 16*time.Second
	}
	if x.DeadHost {
		sc.Timeline = append(sc.Timeline, scenario.Step{At: sc.Duration, Kill: &scenario.Crash{Nodes: next(), Machine: true}})
		sc.Duration += wait
	}
	changed := *e
	changed.Scenario, changed.extra = &sc, x
	return &changed
}

func exactly(d time.Duration) scenario.DurationRange { return scenario.DurationRange{Min: d, Max: d} }

// runExtra fills in Extra for arms that have all finished.
func runExtra(ctx context.Context, x extra, exps []*Experiment, done []result.Arm, opts Options) (partial bool, err error) {
	if x == (extra{}) {
		return false, nil
	}
	if opts.WantExtra == nil {
		opts.Progress = nil // the caller was not told of these runs, so its total lacks them
	}
	if opts.Progress != nil {
		opts.Progress = extraProgress{opts.Progress}
	}
	for i, e := range exps {
		res, err := Run(ctx, e.withExtra(x), opts)
		if err != nil || res.Partial {
			return true, err
		}
		res.Scenario.Source, res.Scenario.Description = "", ""
		done[i].Extra = res
	}
	return false, nil
}

// extraProgress counts extra runs, but keeps their verdicts out of the scenario's tally.
type extraProgress struct{ Progress }

func (p extraProgress) Forming(seed uint64, stage string) {
	seedProgress{p.Progress, seed}.forming(stage)
}

func (p extraProgress) Finished(run *oracle.RunResult) {
	p.Progress.Finished(&oracle.RunResult{Seed: run.Seed, BrokenOff: run.BrokenOff})
}
