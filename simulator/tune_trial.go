package simulator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/scenario"
)

// trial is one way to run the seeds of a search.
type trial struct {
	set       []string
	stretched bool
	// whole lets a run go on after a wrong verdict.
	whole bool
	extra extra
}

type trialKey struct {
	set       string
	stretched bool
	extra     extra
	seed      uint64
}

// flaw is a reason to reject settings.
type flaw struct {
	seed      uint64
	stretched bool
	// key is the timeout behind the flaw. It is empty if a longer timeout cannot help.
	key string
	// fault names the step behind it, and text says what happened.
	fault, text string
}

func (t *tuner) experiment(tr trial) (*Experiment, error) {
	e, err := t.e.With(tr.set...)
	if err != nil {
		return nil, err
	}
	return e.withExtra(tr.extra).asTrial(tr.stretched, !tr.whole), nil
}

// run returns the runs of some seeds, in their order. It repeats none that it has the whole of.
func (t *tuner) run(ctx context.Context, tr trial, seeds []uint64) ([]oracle.RunResult, error) {
	e, err := t.experiment(tr)
	if err != nil {
		return nil, err
	}
	key := func(seed uint64) trialKey { return trialKey{strings.Join(tr.set, " "), tr.stretched, tr.extra, seed} }
	missing := slices.DeleteFunc(slices.Clone(seeds), func(seed uint64) bool {
		run, known := t.finished[key(seed)]
		stopped := run.FirstWrong != nil && run.Nodes == 0
		return known && !(stopped && tr.whole)
	})
	for batch := range slices.Chunk(missing, t.opts.jobsFor(e)) {
		t.tell()
		runs, err := runAll(ctx, e, batch, t.opts.Options)
		if err = cmp.Or(context.Cause(ctx), err); err != nil {
			return nil, err
		}
		for _, run := range runs {
			t.finished[key(run.Seed)] = run
			t.runs++
			t.cpu += run.CPU
		}
	}
	runs := make([]oracle.RunResult, len(seeds))
	for i, seed := range seeds {
		runs[i] = t.finished[key(seed)]
	}
	return runs, nil
}

func (t *tuner) tell() {
	if t.opts.Status == nil {
		return
	}
	text := fmt.Sprintf("%s, run %d, %s", t.answer.Label, t.runs+1, t.stage)
	if set := t.answer.Overrides(); len(set) > 0 {
		text += "; best so far: " + strings.Join(set, " ")
	}
	t.opts.Status(text)
}

// firstFlaw returns the flaw of the first seed that has one, or nil. The number of jobs does not change which that is.
func (t *tuner) firstFlaw(ctx context.Context, tr trial, seeds []uint64) (*flaw, error) {
	for batch := range slices.Chunk(seeds, t.opts.jobsFor(t.e)) {
		runs, err := t.run(ctx, tr, batch)
		if err != nil {
			return nil, err
		}
		for i := range runs {
			if f := t.flawOf(&runs[i], tr.stretched); f != nil {
				return f, nil
			}
		}
	}
	return nil, nil
}

// verify applies all rules to some settings and seeds, and returns the first flaw or nil.
func (t *tuner) verify(ctx context.Context, set []string, seeds []uint64) (*flaw, error) {
	if f, err := t.firstFlaw(ctx, trial{set: set, stretched: true}, seeds); f != nil || err != nil {
		return f, err
	}
	return t.verifyAsWritten(ctx, set, seeds)
}

func (t *tuner) verifyAsWritten(ctx context.Context, set []string, seeds []uint64) (*flaw, error) {
	if f, err := t.firstFlaw(ctx, trial{set: set}, seeds); f != nil || err != nil {
		return f, err
	}
	runs, err := t.run(ctx, trial{set: set}, seeds)
	if err != nil {
		return nil, err
	}
	for _, check := range oracle.Evaluate(t.expectations(), runs) {
		if !check.Holds {
			return &flaw{text: missedText(check)}, nil
		}
	}
	return nil, nil
}

func missedText(check oracle.Outcome) string {
	return fmt.Sprintf("the expectation %q fails: %s", cmp.Or(check.Brief, check.Expected), strings.TrimSuffix(check.Text, "."))
}

// expectations returns those that the arm's detector can be held to.
func (t *tuner) expectations() []scenario.Expectation {
	library := scenario.IsLibrary(t.answer.Detector)
	return slices.DeleteFunc(slices.Clone(t.e.Scenario.Expect), func(e scenario.Expectation) bool {
		return library && e.NeedsHeartbeat()
	})
}

// flawOf returns a run's first wrong verdict, or an expectation that it misses for too short a timeout, or nil.
func (t *tuner) flawOf(run *oracle.RunResult, stretched bool) *flaw {
	f := &flaw{seed: run.Seed, stretched: stretched}
	where := fmt.Sprintf("in seed %d", run.Seed)
	if stretched {
		where += " with each fault a quarter longer"
	}
	if run.BrokenOff != "" {
		f.text = fmt.Sprintf("the run of seed %d was aborted: %s", run.Seed, run.BrokenOff)
		return f
	}
	if v := run.FirstWrong; v != nil {
		f.key, f.fault = multKey, t.faultName(v.Step)
		if t.space.verdicts {
			f.key = timeoutOf(v.Cause, v.Evidence)
		}
		f.text = fmt.Sprintf("%s, %s declared the running node %s failed at %.1fs (%s)", where, v.Observer, v.Subject, v.At, f.fault)
		return f
	}
	runs := []oracle.RunResult{*run}
	for _, e := range t.expectations() {
		// The limits of the other expectations are for the faults as written.
		if !limitsVerdicts(&e) && (stretched || e.ViewChanges == nil) {
			continue
		}
		if check := oracle.Evaluate([]scenario.Expectation{e}, runs)[0]; !check.Holds {
			f.key, _ = lever(t.e.Scenario, &e, runs)
			f.fault, f.text = t.faultName(worstStep(run)), where+", "+missedText(check)
			return f
		}
	}
	return nil
}

// runningVerdicts counts a fault's verdicts on running nodes.
func runningVerdicts(f oracle.FaultResult) int {
	return f.Victims.Running + f.Reverse.Running + f.Bystanders.Running
}

// worstStep returns the step with the most verdicts on running nodes.
func worstStep(run *oracle.RunResult) int {
	step, most := oracle.NoFault, 0
	for _, f := range run.Faults {
		if n := runningVerdicts(f); n > most {
			step, most = f.Step, n
		}
	}
	return step
}

func (t *tuner) faultName(step int) string {
	if step == oracle.NoFault {
		return "the network's loss or latency"
	}
	return t.e.Scenario.FaultName(step)
}

// asTrial returns the experiment with its faults stretched, or with runs that stop at their first wrong verdict. Such a
// run's result has only Seed, CPU and FirstWrong.
func (e *Experiment) asTrial(stretched, stopAtWrong bool) *Experiment {
	changed := *e
	changed.stretched, changed.stopAtWrong = stretched, stopAtWrong
	if stretched {
		changed.Scenario = e.Scenario.Stretched()
		// Otherwise a timeout would pass by postponing its verdicts beyond the end of the run.
		changed.Scenario.Duration += e.patience
	}
	return &changed
}
