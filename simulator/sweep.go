package simulator

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/simulator/oracle/result"
)

// MaxPoints bounds how many combinations a sweep may have.
const MaxPoints = 400

// Sweep runs the experiment under every combination of the values of one or
// two parameters. All combinations are checked before the first is run.
// The values of the key result.ArmKey are arms, as ParseArm reads them.
//
// When ctx ends early the result has the combinations that were begun and is
// marked as partial, and the error is nil. opts.TraceDir is not used.
func Sweep(ctx context.Context, e *Experiment, params []result.Parameter, opts Options) (*result.Sweep, error) {
	arms, labeled, err := combinations(params)
	if err != nil {
		return nil, err
	}
	done, partial, err := runArms(ctx, e, arms, opts)
	if done == nil {
		return nil, err
	}
	return &result.Sweep{Version: result.Version, Parameters: labeled, Points: done, Partial: partial}, err
}

// combinations returns all points, the last parameter varying fastest, and the parameters with each arm's label.
func combinations(params []result.Parameter) (points []Arm, labeled []result.Parameter, err error) {
	if len(params) < 1 || len(params) > 2 {
		return nil, nil, fmt.Errorf("a sweep requires one or two parameters, not %d", len(params))
	}
	points = []Arm{{}}
	for i, p := range params {
		if i > 0 && p.Key == params[0].Key {
			return nil, nil, fmt.Errorf("%s is varied twice: list all its values in one --vary", p.Key)
		}
		values, err := valuesOf(p, params)
		if err != nil {
			return nil, nil, err
		}
		labeled = append(labeled, result.Parameter{Key: p.Key})
		for _, v := range values {
			labeled[i].Values = append(labeled[i].Values, v.Label)
		}
		var more []Arm
		for _, before := range points {
			for _, v := range values {
				more = append(more, Arm{
					Label: strings.TrimSpace(before.Label + " " + p.Key + "=" + v.Label),
					Set:   append([]string{}, slices.Concat(before.Set, v.Set)...), Scenario: cmp.Or(before.Scenario, v.Scenario),
				})
			}
		}
		points = more
	}
	if len(points) > MaxPoints {
		return nil, nil, fmt.Errorf("the sweep has %d combinations: the limit is %d", len(points), MaxPoints)
	}
	return points, labeled, nil
}

// valuesOf returns an arm for each value of one of the parameters.
func valuesOf(p result.Parameter, params []result.Parameter) (arms []Arm, err error) {
	if p.Key != result.ArmKey {
		for _, v := range p.Values {
			arms = append(arms, Arm{Label: v, Set: []string{p.Key + "=" + v}})
		}
		return arms, nil
	}
	for _, v := range p.Values {
		arm, err := ParseArm(v)
		if err != nil {
			return nil, err
		}
		for _, varied := range params {
			if slices.ContainsFunc(arm.Set, func(kv string) bool { return strings.HasPrefix(kv, varied.Key+"=") }) {
				return nil, fmt.Errorf("the arm %q sets %s, which the sweep varies: remove one of the two", arm.Label, varied.Key)
			}
		}
		arms = append(arms, arm)
	}
	return arms, checkLabels(arms)
}

// ParseParameters reads the parameters of a sweep, each as ParseParameter does.
func ParseParameters(texts []string) ([]result.Parameter, error) {
	var params []result.Parameter
	for _, text := range texts {
		p, err := ParseParameter(text)
		if err != nil {
			return nil, err
		}
		params = append(params, p)
	}
	_, _, err := combinations(params)
	return params, err
}

// ParseParameter reads key=v1,v2,v3 and key=a..b/step. A range has both ends
// when the steps meet the second; its numbers may be plain (10..50/10), shares
// (0%..5%/1%) or durations (100ms..500ms/100ms). Any key goes that an
// override takes, but for seeds, which are the runs of every point.
func ParseParameter(text string) (result.Parameter, error) {
	key, list, ok := strings.Cut(text, "=")
	p := result.Parameter{Key: strings.TrimSpace(key)}
	switch {
	case !ok || p.Key == "" || strings.TrimSpace(list) == "":
		return p, fmt.Errorf("invalid parameter %q: use a form such as loss=0,1%%,5%% or nodes=10..50/10", text)
	case p.Key == "seeds":
		return p, fmt.Errorf("%s: seeds cannot be varied, because every point runs all of them", text)
	}
	for part := range strings.SplitSeq(list, ",") {
		values := []string{strings.TrimSpace(part)}
		if p.Key != result.ArmKey && strings.Contains(part, "..") {
			var err error
			if values, err = parseRange(values[0]); err != nil {
				return p, fmt.Errorf("%s: %w", text, err)
			}
		}
		for _, v := range values {
			if v == "" || slices.Contains(p.Values, v) {
				return p, fmt.Errorf("%s: the value %q is empty or listed twice", text, v)
			}
			p.Values = append(p.Values, v)
		}
	}
	return p, nil
}

// quantity is a kind of number that a range may run over, in whole units.
type quantity struct {
	parse func(text string) (float64, bool)
	write func(v float64) string
}

var quantities = []quantity{
	{
		func(text string) (float64, bool) { v, err := strconv.ParseFloat(text, 64); return v, err == nil },
		func(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) },
	},
	{
		func(text string) (float64, bool) {
			number, percent := strings.CutSuffix(text, "%")
			v, err := strconv.ParseFloat(number, 64)
			return v, (percent || v == 0) && err == nil
		},
		func(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) + "%" },
	},
	{
		func(text string) (float64, bool) { d, err := time.ParseDuration(text); return float64(d), err == nil },
		func(v float64) string { return time.Duration(math.Round(v)).String() },
	},
}

// parseRange unfolds a..b/step.
func parseRange(text string) ([]string, error) {
	ends, stepText, hasStep := strings.Cut(text, "/")
	first, last, _ := strings.Cut(ends, "..")
	if !hasStep {
		return nil, fmt.Errorf("the range %s has no step: write it as %s/STEP", text, text)
	}
	for _, q := range quantities {
		a, okA := q.parse(first)
		b, okB := q.parse(last)
		step, okStep := q.parse(stepText)
		if !okA || !okB || !okStep {
			continue
		}
		// Written so that NaN and infinities are refused as well.
		if n := (b - a) / step; !(step > 0 && n >= 0 && n < MaxPoints) {
			return nil, fmt.Errorf("the range %s must ascend with a positive step, in fewer than %d steps", text, MaxPoints)
		}
		var values []string
		for i := 0; ; i++ {
			v := a + float64(i)*step
			if v > b+step*1e-9 {
				return values, nil
			}
			values = append(values, q.write(math.Round(v*1e9)/1e9))
		}
	}
	return nil, fmt.Errorf("invalid range %s: both ends and the step must all be numbers, shares such as 1%%, or durations such as 100ms", text)
}

// runArms is runEach, followed by the runs with the faults that the scenario lacks. It returns no arms if one
// cannot be run at all, since then nothing was.
func runArms(ctx context.Context, e *Experiment, arms []Arm, opts Options) (done []result.Arm, partial bool, err error) {
	opts.TraceDir = ""
	exps, err := experimentsOf(e, arms)
	if err != nil {
		return nil, false, err
	}
	x, err := planExtra(exps, arms, opts)
	if err != nil {
		return nil, false, err
	}
	done, partial, err = runEach(ctx, exps, arms, opts, nil)
	if partial || err != nil {
		return done, partial, err
	}
	partial, err = runExtra(ctx, x, exps, done, opts)
	return done, partial, err
}

func experimentsOf(e *Experiment, arms []Arm) (exps []*Experiment, err error) {
	for _, arm := range arms {
		exp, err := arm.of(e)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", arm.Label, err)
		}
		exps = append(exps, exp)
	}
	return exps, startAlike(exps, arms)
}

// runEach runs the experiment of each arm, and passes each result to finished unless that is nil. It returns the arms
// that were begun.
func runEach(
	ctx context.Context, exps []*Experiment, arms []Arm, opts Options, finished func(arm int, res *result.Result),
) (done []result.Arm, partial bool, err error) {
	opts.TraceDir = ""
	done = []result.Arm{}
	for i, exp := range exps {
		if ctx.Err() != nil {
			return done, true, nil
		}
		res, err := Run(ctx, exp, opts)
		if res != nil && len(res.Runs) > 0 {
			done = append(done, result.Arm{Label: arms[i].Label, Set: arms[i].Set, Result: res})
			if finished != nil {
				finished(i, res)
			}
		}
		if err != nil {
			return done, true, fmt.Errorf("%s: %w", arms[i].Label, err)
		}
		partial = partial || res.Partial
	}
	return done, partial, nil
}
