package simulator

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/oracle/stats"
	"heartbeat/simulator/scenario"
)

const (
	// screeningSeeds bounds the failing seeds on which a setting is tried first. Any change gives a seed another run,
	// so passing there only nominates the setting.
	screeningSeeds = 5
	// freshSeeds is the number of other seeds on which a nominee is compared with the scenario as it is. If its p-value
	// is then only promising, the comparison goes on to moreSeeds.
	freshSeeds, moreSeeds = 30, 100
	promising             = 0.25
	// costSeeds is the number of seeds for the added faults that show a setting's cost.
	costSeeds = 3
	// adviceSignificance bounds the chance that a result gets any advice which does not help.
	adviceSignificance = 0.05
	// adviceBudget bounds the estimated CPU time of all trials, in seconds.
	adviceBudget = 60
)

// Advise looks for a setting that repairs each failed expectation of res, and records the outcome in its Advice. A
// setting helps only if significantly fewer runs fail with it, on seeds that res does not have. Advise does nothing in
// real time, where each trial would take as long as the run.
func Advise(ctx context.Context, e *Experiment, res *result.Result, opts Options) error {
	candidates := make([][]string, len(res.Checks))
	for i := range res.Checks {
		candidates[i] = e.candidates(&res.Checks[i], res.Settings)
	}
	return advise(ctx, e, res, opts, candidates)
}

// adviser runs the trials for one result.
type adviser struct {
	e      *Experiment
	res    *result.Result
	opts   Options
	first  uint64  // of the fresh seeds
	level  float64 // of each test, after Bonferroni's correction for two tests of every candidate
	budget float64
	trials map[string]*result.Result // expectations often fail for the same reason
}

var errTooLong = errors.New("the trial would take too long")

// advise takes the overrides to try for each expectation.
func advise(ctx context.Context, e *Experiment, res *result.Result, opts Options, candidates [][]string) error {
	if opts.withEngine().Engine.RealTime() || res.Partial || res.Summary.BrokenOff > 0 {
		return nil
	}
	opts.Progress, opts.TraceDir = nil, ""
	a := &adviser{
		e: e, res: res, opts: opts, first: firstUnusedSeed(res.Runs), budget: adviceBudget, trials: map[string]*result.Result{},
		level: adviceSignificance / float64(2*len(slices.Concat(candidates...))),
	}
	for i, sets := range candidates {
		if len(sets) == 0 {
			continue
		}
		advice := &oracle.Advice{Seeds: failingSeeds(&res.Checks[i], res)}
		for _, set := range sets {
			err := a.try(ctx, i, set, advice)
			switch {
			case ctx.Err() != nil:
				return nil
			case errors.Is(err, errTooLong):
				advice.Untried, advice.Compare = append(advice.Untried, set), cmp.Or(advice.Compare, set)
			case err != nil:
				return err
			case advice.Helps == "":
				advice.Tried = append(advice.Tried, set)
			}
			if advice.Helps != "" {
				advice.Compare = ""
				break
			}
		}
		res.Checks[i].Advice = advice
	}
	return nil
}

// try screens and then tests one override for one expectation.
func (a *adviser) try(ctx context.Context, expectation int, set string, advice *oracle.Advice) error {
	var failing scenario.Seeds
	for _, seed := range advice.Seeds {
		failing = append(failing, scenario.Seeds{{First: seed, Last: seed}}...)
	}
	screened, err := a.run(ctx, failing, set)
	if err != nil || !slices.Contains(a.failures(screened.Runs, expectation), 0) {
		return err
	}
	var before, after []oracle.RunResult
	for _, total := range []uint64{freshSeeds, moreSeeds} {
		seeds := scenario.Seeds{{First: a.first + uint64(len(before)), Last: a.first + total - 1}}
		if a.trials[seeds.String()] == nil && 2*a.cost(seeds) > a.budget {
			return errTooLong // one arm alone shows nothing
		}
		without, err := a.run(ctx, seeds)
		if err != nil {
			return err
		}
		with, err := a.run(ctx, seeds, set)
		if err != nil {
			return err
		}
		before, after = append(before, without.Runs...), append(after, with.Runs...)
		failed, still := a.failures(before, expectation), a.failures(after, expectation)
		p := chanceOfGain(failed, still)
		if p > promising || a.breaksAnother(before, after) {
			return nil
		}
		if p >= a.level {
			continue
		}
		costs, err := a.costs(ctx, set, without, with)
		if err != nil {
			return err
		}
		seeds, advice.Helps = scenario.Seeds{{First: a.first, Last: a.first + total - 1}}, set
		advice.Test = &oracle.AdviceTest{Seeds: seeds.String(), Runs: len(failed), Before: ones(failed), After: ones(still), P: p, Costs: costs}
		return nil
	}
	advice.Compare = cmp.Or(advice.Compare, set)
	return nil
}

func (a *adviser) cost(seeds scenario.Seeds) float64 {
	return float64(a.res.CPU) / float64(len(a.res.Runs)) * float64(seeds.Len())
}

// run returns the complete result with an override, or with none.
func (a *adviser) run(ctx context.Context, seeds scenario.Seeds, set ...string) (*result.Result, error) {
	id := strings.Join(append([]string{seeds.String()}, set...), " ")
	if known := a.trials[id]; known != nil {
		return known, nil
	}
	if a.cost(seeds) > a.budget {
		return nil, errTooLong
	}
	a.budget -= a.cost(seeds)
	changed, err := a.e.With(set...)
	if err != nil {
		return nil, err
	}
	opts := a.opts
	opts.Seeds = seeds
	a.trials[id], err = Run(ctx, changed, opts)
	return a.trials[id], cmp.Or(err, ctx.Err())
}

// failures has 1 for each run that misses the expectation by itself, and 0 for the others.
func (a *adviser) failures(runs []oracle.RunResult, expectation int) []float64 {
	failed := make([]float64, len(runs))
	for i := range failed {
		if !oracle.Evaluate(a.e.Scenario.Expect[expectation:expectation+1], runs[i:i+1])[0].Holds {
			failed[i] = 1
		}
	}
	return failed
}

func ones(values []float64) int { return int(math.Round(stats.Mean(values) * float64(len(values)))) }

// chanceOfGain is the one-sided p-value of the sign test: how often a setting without any effect would repair that many
// of the seeds in which the two arms differ.
func chanceOfGain(before, after []float64) float64 {
	repaired, broken := 0.0, 0.0
	for i := range before {
		repaired, broken = repaired+max(0, before[i]-after[i]), broken+max(0, after[i]-before[i])
	}
	if repaired <= broken {
		return 1
	}
	return stats.PoissonRates(repaired, 1, broken, 1) / 2 // given their sum, the two counts are binomial
}

func (a *adviser) breaksAnother(before, after []oracle.RunResult) bool {
	held := oracle.Evaluate(a.e.Scenario.Expect, before)
	for i, check := range oracle.Evaluate(a.e.Scenario.Expect, after) {
		if !check.Holds && held[i].Holds {
			return true
		}
	}
	return false
}

// costs returns the figures that an override makes worse by more than a tenth. The faults that the scenario lacks are
// added, as in a comparison.
func (a *adviser) costs(ctx context.Context, set string, before, after *result.Result) (costs []oracle.Cost, err error) {
	changed, err := a.e.With(set)
	if err != nil {
		return nil, err
	}
	opts, arms := a.opts, []result.Arm{{Result: before}, {Set: []string{set}, Result: after}}
	opts.Seeds = scenario.Seeds{{First: 1, Last: costSeeds}}
	exps := []*Experiment{a.e, changed}
	if _, err := runExtra(ctx, extraFor(exps, arms), exps, arms, opts); err != nil || ctx.Err() != nil {
		return nil, cmp.Or(err, ctx.Err())
	}
	rows := oracle.Compare(before.Runs, after.Runs).Rows
	if arms[1].Extra != nil {
		rows = append(rows, oracle.CompareVerdicts(arms[0].Extra.Runs, arms[1].Extra.Runs).Rows...)
	}
	for _, name := range []string{"host_detection_p50", "process_detection_p50", "false_alarms", "packets_out"} {
		if i := slices.IndexFunc(rows, func(r oracle.Row) bool { return r.Name == name && r.B > 1.1*r.A }); i >= 0 {
			costs = append(costs, oracle.Cost{Name: name, Before: rows[i].A, After: rows[i].B})
		}
	}
	return costs, nil
}

// failingSeeds returns the first seeds that broke an expectation, or the first of all if it is about all runs together.
func failingSeeds(check *oracle.Outcome, res *result.Result) []uint64 {
	seeds := slices.Clone(check.Seeds)
	if len(seeds) == 0 {
		for i := range res.Runs {
			seeds = append(seeds, res.Runs[i].Seed)
		}
	}
	return seeds[:min(len(seeds), screeningSeeds)]
}

// firstUnusedSeed returns the start of the lowest range of moreSeeds seeds that none of the runs has.
func firstUnusedSeed(runs []oracle.RunResult) uint64 {
	var used []uint64
	for i := range runs {
		used = append(used, runs[i].Seed)
	}
	slices.Sort(used)
	first := uint64(1)
	for _, seed := range used {
		if seed >= first && seed < first+moreSeeds {
			first = seed + 1
		}
	}
	return first
}
