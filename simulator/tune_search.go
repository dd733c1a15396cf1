package simulator

import (
	"context"
	"fmt"
	"slices"

	"heartbeat/simulator/oracle/result"
)

// The search starts with the shortest timeouts, and runs one seed after the other with each fault a quarter longer. A
// wrong verdict names the timeout behind it, which bisection then raises until that seed passes. So each timeout ends
// at the largest value that any seed needs, and most seeds cost one run.
//
// Seeds that have raised a timeout prove nothing about it. The result therefore needs a series of fresh seeds without a
// flaw. After a flaw it is repaired likewise, and a new series begins.

// mostSeries bounds the series of fresh seeds. Flaws that outlast so many repairs do not depend on the timeouts.
const mostSeries = 12

// fit raises the timeouts until the scenario's seeds pass, or it finds an obstacle.
func (t *tuner) fit(ctx context.Context, c *candidate) error {
	t.stage = "searching"
	for seeds := t.seeds; c.obstacle == nil; {
		t.propose(c)
		f, err := t.firstFlaw(ctx, trial{set: c.overrides(), stretched: true}, seeds)
		if f == nil || err != nil {
			return err
		}
		if err := t.repair(ctx, c, f); err != nil {
			return err
		}
		seeds = seeds[slices.Index(seeds, f.seed)+1:]
	}
	return nil
}

// confirm runs one series of fresh seeds, and returns them if the candidate passes. Otherwise it repairs the first
// flaw.
func (t *tuner) confirm(ctx context.Context, c *candidate) ([]uint64, error) {
	t.propose(c)
	fresh := t.freshSeeds(t.opts.FreshSeeds)
	t.stage = "confirming on seeds " + seedRanges(fresh).String()
	f, err := t.verify(ctx, c.overrides(), fresh)
	if f == nil && err == nil {
		f, err = t.verifyAsWritten(ctx, c.overrides(), t.seeds)
	}
	if f == nil || err != nil {
		return fresh, err
	}
	c.failedSeries++
	if c.failedSeries < mostSeries {
		return nil, t.repair(ctx, c, f)
	}
	f.text = fmt.Sprintf("after %d repairs, %s", mostSeries-1, f.text)
	c.obstacle = f
	return nil, nil
}

// propose makes a candidate the answer so far.
func (t *tuner) propose(c *candidate) {
	t.answer.Settings, t.answer.Evidence = c.settings(), result.TuneEvidence{}
}

// repair raises timeouts until the flaw's run passes, or it finds an obstacle.
func (t *tuner) repair(ctx context.Context, c *candidate, f *flaw) error {
	for f != nil {
		raised := false
		for _, setting := range c.remedies(f) {
			var err error
			if raised, err = t.raise(ctx, c, setting, f); err != nil {
				return err
			}
			if raised {
				break
			}
		}
		if !raised {
			c.obstacle = f
			return nil
		}
		t.propose(c)
		var err error
		if f, err = t.again(ctx, c, f); err != nil { // the run may have another flaw, later on
			return err
		}
	}
	return nil
}

// remedies returns the timeouts that may remove a flaw: the one that it names, and then memberlist's, which bounds the
// others.
func (c *candidate) remedies(f *flaw) (list []*timeout) {
	for _, setting := range c.timeouts {
		switch {
		case f.key == "":
		case setting.key == f.key:
			list = slices.Insert(list, 0, setting)
		case setting.key == multKey:
			list = append(list, setting)
		}
	}
	return list
}

// raise moves a timeout to the lowest rung that removes a flaw, if there is one. Most flaws need a small step, so the
// steps double before the bisection.
func (t *tuner) raise(ctx context.Context, c *candidate, setting *timeout, f *flaw) (bool, error) {
	start, top := setting.rung, len(setting.ladder)-1
	failing, passing := start, top+1
	limit := f.fault
	for step := 1; passing-failing > 1; step *= 2 {
		setting.rung = (failing + passing) / 2
		if passing > top {
			setting.rung = min(failing+step, top)
		}
		still, err := t.again(ctx, c, f)
		if err != nil {
			return false, err
		}
		if still != nil && still.key == f.key {
			failing, limit = setting.rung, still.fault
		} else {
			passing = setting.rung
		}
	}
	if passing > top {
		setting.rung = start
		return false, nil
	}
	setting.rung, setting.limitedBy = passing, limit
	if !slices.Contains(t.hardSeeds, f.seed) {
		t.hardSeeds = append(t.hardSeeds, f.seed)
	}
	return true, nil
}

// again repeats the run of a flaw with the candidate's present settings.
func (t *tuner) again(ctx context.Context, c *candidate, f *flaw) (*flaw, error) {
	return t.firstFlaw(ctx, trial{set: c.overrides(), stretched: f.stretched}, []uint64{f.seed})
}
