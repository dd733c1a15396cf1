package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// DefaultTuneSeeds is the default of TuneOptions.FreshSeeds. The margin comes from the longer faults, so that a few
// dozen seeds do the work of hundreds.
const DefaultTuneSeeds = 30

const (
	// measuringSeeds is the least number of seeds behind a median time.
	measuringSeeds = 12
	// clearGain is the share of a time that a change must save. A median of measuringSeeds varies by about as much.
	clearGain = 0.05
	// idleNoise is the factor by which two measurements of the same idle traffic can differ.
	idleNoise = 1.1
)

// TuneOptions say how to search. Of Options, Seeds, Progress and TraceDir are not used.
type TuneOptions struct {
	Options
	// Packets is the factor by which idle traffic may grow. With 1 or less, the probe interval stays as it is.
	Packets float64
	// FreshSeeds is the number of seeds in a row that the advice must pass. 0 means DefaultTuneSeeds.
	FreshSeeds int
	// Check tests the current settings on the scenario's seeds, and searches for no others.
	Check bool
	// Curve also measures shorter and longer timeouts than those advised.
	Curve bool
	// Status, if set, is told after each trial what the search does, and its best settings so far.
	Status func(string)
}

// Tune searches, for each arm, the fastest settings of the detector that cause no [oracle.WrongVerdict] and meet the
// scenario's expectations. tune_search.go has the method.
//
// When ctx ends early the result has the best settings so far and is marked as partial, and the error is nil.
func Tune(ctx context.Context, e *Experiment, arms []Arm, opts TuneOptions) (*result.Tuning, error) {
	opts.Options = opts.withEngine()
	opts.Seeds, opts.Progress, opts.TraceDir = nil, nil, ""
	opts.FreshSeeds = cmp.Or(opts.FreshSeeds, DefaultTuneSeeds)
	if err := cmp.Or(checkLabels(arms), opts.Engine.Check(e.Scenario)); err != nil {
		return nil, err
	}
	about, err := describe(e, e.Scenario.Seeds, opts.Options)
	if err != nil {
		return nil, err
	}
	var tuners []*tuner
	for _, arm := range arms {
		t, err := newTuner(e, arm, opts)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", arm.Label, err)
		}
		tuners = append(tuners, t)
	}
	res := &result.Tuning{Version: result.Version, Scenario: about.Scenario, Command: opts.Command, Machine: about.Machine}
	for _, t := range tuners {
		if opts.Check {
			err = t.check(ctx)
		} else {
			err = t.tune(ctx)
		}
		res.Arms = append(res.Arms, t.answer)
		res.Runs += t.runs
		res.CPU += t.cpu
		if err != nil && ctx.Err() != nil {
			res.Partial = true
			break
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", t.answer.Label, err)
		}
	}
	return res, nil
}

// tuner searches for one arm.
type tuner struct {
	e     *Experiment
	opts  TuneOptions
	space space
	// seeds are the scenario's, and more if it has fewer than measuringSeeds. nextSeed is where fresh ones continue.
	seeds    []uint64
	nextSeed uint64
	// hardSeeds are those that have raised a timeout.
	hardSeeds []uint64
	// answer is kept up to date, because the search can be interrupted at any time.
	answer result.TunedArm

	finished map[trialKey]oracle.RunResult
	stage    string
	runs     int
	cpu      oracle.Number
}

func newTuner(e *Experiment, arm Arm, opts TuneOptions) (*tuner, error) {
	if arm.Scenario != nil {
		return nil, errors.New("this arm is a scenario: tune it with a command of its own")
	}
	e, err := arm.of(e)
	if err != nil {
		return nil, err
	}
	t := &tuner{
		e: e, opts: opts, seeds: slices.Collect(e.Scenario.Seeds.All()), nextSeed: 1, finished: map[trialKey]oracle.RunResult{},
		answer: result.TunedArm{Label: arm.Label, Set: arm.Set, Detector: e.Scenario.Cluster.Detector, Outcome: result.TuneUnconfirmed},
	}
	if !opts.Check {
		t.seeds = append(t.seeds, t.freshSeeds(measuringSeeds-len(t.seeds))...)
	}
	t.space, err = spaceOf(e.Scenario)
	return t, err
}

// freshSeeds returns seeds that no trial has had.
func (t *tuner) freshSeeds(n int) (fresh []uint64) {
	for ; len(fresh) < n; t.nextSeed++ {
		if !slices.Contains(t.seeds, t.nextSeed) {
			fresh = append(fresh, t.nextSeed)
		}
	}
	return fresh
}

// check applies the rules of the search to the current settings.
func (t *tuner) check(ctx context.Context) error {
	t.stage = "checking"
	f, err := t.verify(ctx, nil, t.seeds)
	switch {
	case err != nil:
		return err
	case f != nil:
		t.answer.Outcome, t.answer.Obstacle = result.TuneFailed, f.text
	default:
		t.answer.Outcome, t.answer.Evidence = result.TunePassed, t.evidence(t.seeds)
	}
	return nil
}

func (t *tuner) tune(ctx context.Context) error {
	a := &t.answer
	t.stage = "measuring the current settings"
	before, err := t.measure(ctx, nil)
	if err != nil {
		return err
	}
	a.Before = before
	best, err := t.fastestSafe(ctx)
	if err != nil {
		return err
	}
	t.stage = "measuring the result"
	after, err := t.measure(ctx, best.overrides())
	if err != nil {
		return err
	}
	a.After = after
	switch {
	case a.Outcome == result.TuneChange && len(a.Overrides()) == 0:
		a.Outcome = result.TuneKeep
	// The search lowers all timeouts at once, so it can miss an expectation that the current settings meet.
	case a.Outcome == result.TuneNone, !clearlyFaster(after, before):
		if err := t.keepIfSafe(ctx); err != nil {
			return err
		}
	}
	if a.Notes, err = t.notes(ctx); err != nil || !t.opts.Curve {
		return err
	}
	t.stage = "measuring the curve"
	return t.measureCurve(ctx, best)
}

// fastestSafe returns the fastest candidate that passes a series of fresh seeds. If none does, it returns the first.
//
// A repair only makes a candidate slower. So the one that is fastest so far gets the next series, and one that passes
// it cannot be overtaken.
func (t *tuner) fastestSafe(ctx context.Context) (*candidate, error) {
	candidates := t.space.bases(t.opts.Packets)
	for _, c := range candidates {
		if err := t.fit(ctx, c); err != nil {
			return nil, err
		}
	}
	for {
		c, err := t.fastest(ctx, candidates)
		if err != nil {
			return nil, err
		}
		if c == nil {
			first := candidates[0]
			t.propose(first)
			t.answer.Outcome, t.answer.Obstacle = result.TuneNone, first.obstacle.text
			return first, nil
		}
		passed, err := t.confirm(ctx, c)
		if err != nil {
			return nil, err
		}
		if passed != nil {
			t.answer.Outcome, t.answer.Evidence = result.TuneChange, t.evidence(passed)
			return c, nil
		}
	}
}

// fastest returns the candidate without an obstacle that detects a dead host first, or nil. A later one costs more
// packets or changes more settings, so it must be clearly faster.
func (t *tuner) fastest(ctx context.Context, candidates []*candidate) (best *candidate, err error) {
	var bestTime oracle.Number
	for _, c := range candidates {
		if c.obstacle != nil {
			continue
		}
		if len(candidates) == 1 {
			return c, nil
		}
		timed, err := t.time(ctx, c.overrides(), extra{DeadHost: true})
		if err != nil {
			return nil, err
		}
		if c.interval < t.space.current.ProbeInterval && t.exceedsPackets(timed) {
			continue // as when probe.timeout falls below the round trip
		}
		if best == nil || timed.DeadHost < (1-clearGain)*bestTime {
			best, bestTime = c, timed.DeadHost
		}
	}
	return best, nil
}

func (t *tuner) exceedsPackets(p *result.TunePoint) bool {
	return p.IdlePackets > oracle.Number(idleNoise*t.opts.Packets)*t.answer.Before.IdlePackets
}

func clearlyFaster(a, b *result.TunePoint) bool {
	faster := func(x, y oracle.Number) bool { return x < (1-clearGain)*y }
	return faster(a.DeadHost, b.DeadHost) || faster(a.Crash, b.Crash) || faster(a.Hung, b.Hung)
}

// keepIfSafe makes the current settings the answer if they pass the same rules as the advice.
func (t *tuner) keepIfSafe(ctx context.Context) error {
	t.stage = "checking the current settings"
	// A rare flaw that the search has seen must not be forgotten because fresh seeds lack it.
	for _, stretched := range []bool{true, false} {
		if f, err := t.firstFlaw(ctx, trial{stretched: stretched}, t.hardSeeds); f != nil || err != nil {
			return err
		}
	}
	fresh := t.freshSeeds(t.opts.FreshSeeds)
	for _, seeds := range [][]uint64{t.seeds, fresh} {
		if f, err := t.verify(ctx, nil, seeds); f != nil || err != nil {
			return err
		}
	}
	a := &t.answer
	a.Outcome, a.Obstacle = result.TuneKeep, ""
	a.After, a.Evidence = a.Before, t.evidence(fresh)
	a.Settings = slices.DeleteFunc(a.Settings, func(s result.TunedSetting) bool { return s.Value != s.Was })
	return nil
}

// evidence describes seeds that have passed verify.
func (t *tuner) evidence(seeds []uint64) result.TuneEvidence {
	sc := t.e.Scenario
	hours := float64(len(seeds)) * (sc.End() + sc.Stretched().End()).Hours()
	// Both runs of a seed have the same faults, so only the longer one counts as a trial. Without an event, the upper
	// bound of a Poisson mean is -ln(0.05).
	independent := float64(len(seeds)) * sc.Stretched().End().Hours()
	return result.TuneEvidence{
		Seeds: seedRanges(seeds).String(), Runs: 2 * len(seeds),
		Hours: oracle.Number(hours), MeanHours: oracle.Number(independent / -math.Log(0.05)),
	}
}

func seedRanges(seeds []uint64) (ranges scenario.Seeds) {
	for _, seed := range seeds {
		if n := len(ranges); n > 0 && ranges[n-1].Last+1 == seed {
			ranges[n-1].Last = seed
		} else {
			ranges = append(ranges, scenario.SeedRange{First: seed, Last: seed})
		}
	}
	return ranges
}
