package simulator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"heartbeat/simulator/engine"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// CompareEngines runs the same scenario with the same seeds on two or more
// engines: the check that they tell the same story. All engines are checked before
// the first runs.
func CompareEngines(ctx context.Context, e *Experiment, engines []engine.Engine, opts Options) (*result.Comparison, error) {
	if len(engines) < 2 {
		return nil, errors.New("a comparison requires at least two engines")
	}
	for i, on := range engines {
		if slices.ContainsFunc(engines[:i], func(other engine.Engine) bool { return other.Name() == on.Name() }) {
			return nil, fmt.Errorf("the engine %s is listed twice: specify different engines", on.Name())
		}
		if err := on.Check(e.Scenario); err != nil {
			return nil, err
		}
	}
	c := &result.Comparison{Version: result.Version, Arms: []result.Arm{}, Against: []oracle.Comparison{}}
	opts.TraceDir = ""
	for _, on := range engines {
		if ctx.Err() != nil {
			c.Partial = true
			break
		}
		opts.Engine = on
		res, err := Run(ctx, e, opts)
		if res != nil && len(res.Runs) > 0 {
			c.Arms = append(c.Arms, result.Arm{Label: on.Name(), Set: []string{}, Result: res})
		}
		if err != nil {
			return c, fmt.Errorf("%s: %w", on.Name(), err)
		}
		c.Partial = c.Partial || res.Partial
	}
	for i := 1; i < len(c.Arms); i++ {
		first, other := c.Arms[0].Result.Runs, c.Arms[i].Result.Runs
		c.Against = append(c.Against, oracle.CompareEngines(first, other))
		c.FinalViews = append(c.FinalViews, oracle.CompareFinalViews(first, other))
	}
	return c, alignTimelines(e, make([]Arm, len(c.Arms)), c.Arms) // engines override nothing
}
