package cli

import (
	"context"
	"errors"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/diagnosis/ui"
	"heartbeat/simulator"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual"
	results "heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// mostViews is how many nodes' views the page compares. It asks each of them once a
// second.
const mostViews = 12

// canWatch says why a run cannot be watched as it is asked for, if so.
func canWatch(c *cli.Command, seeds scenario.Seeds, on engine.Engine) error {
	speed := c.Float64("speed")
	switch {
	case !c.Bool("watch") && c.IsSet("speed"):
		return usagef("--speed requires --watch")
	case !c.Bool("watch") && c.IsSet("no-open"):
		return usagef("--no-open requires --watch")
	case !c.Bool("watch"):
		return nil
	case on.RealTime():
		return usagef("--watch requires the virtual engine: remove --engine %s, or watch its agents with `heartbeat ui`", c.String("engine"))
	case c.IsSet("seeds") && seeds.Len() > 1:
		return usagef("--watch shows a single run: specify one seed, such as --seeds %s", firstSeed(seeds))
	case !(speed >= 0.2 && speed <= 100):
		return usagef("invalid --speed %v: it must be from 0.2 to 100", speed)
	}
	return nil
}

func firstSeed(seeds scenario.Seeds) scenario.Seeds {
	return scenario.Seeds{{First: seeds[0].First, Last: seeds[0].First}}
}

// onPage is the progress of a run that people follow on a page.
type onPage struct{ simulator.Progress }

// Passed implements simulator.Progress.
func (onPage) Passed(uint64, time.Duration) {}

// watch returns a simulator.Run whose run is shown on the live page.
func (a *app) watch(speed float64, open bool) func(context.Context, *simulator.Experiment, simulator.Options) (*results.Result, error) {
	return func(ctx context.Context, e *simulator.Experiment, opts simulator.Options) (*results.Result, error) {
		window := virtual.NewWindow(speed)
		opts.Engine, opts.Progress = &virtual.Engine{Window: window}, onPage{opts.Progress}
		page := ui.New(window.Panes(e.Scenario, mostViews), false)
		page.Simulated = true
		serve, err := a.showPage(page, "127.0.0.1", 0, open)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithCancel(ctx)
		served := make(chan error, 1)
		go func() {
			defer cancel()
			served <- serve(ctx)
		}()
		res, err := simulator.Run(ctx, e, opts)
		cancel()
		return res, errors.Join(err, <-served)
	}
}
