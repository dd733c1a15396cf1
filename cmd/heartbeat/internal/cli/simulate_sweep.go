package cli

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"heartbeat/simulator"
	results "heartbeat/simulator/oracle/result"
	"heartbeat/simulator/report"
)

func (a *app) simulateSweepCmd() *cli.Command {
	return &cli.Command{
		Name: "sweep", Usage: "run a scenario for every combination of one or two parameters", ArgsUsage: scenarioArg,
		Description: "One parameter gives a row for each value, and two give a grid. Each point is tested for\n" +
			"chance against the first, as in compare. The arms of compare can be the second\n" +
			"parameter: --arm memberlist runs upstream memberlist beside the unmodified scenario,\n" +
			"whereas detector=memberlist is a heartbeat node that leaves detection to memberlist.\n" +
			extraRunsHelp +
			"Expectations do not affect the exit code, which is 0 if all runs finished.",
		Flags: append([]cli.Flag{
			&cli.StringSliceFlag{Name: "vary",
				Usage: "`KEY=VALUES` to vary, as a list (loss=0,1%,5%) or a range (nodes=10..50/10); the key for is a fault's duration; use once or twice"},
			&cli.StringSliceFlag{Name: "arm", Usage: "run each value with this `ARM` of compare, such as memberlist or heartbeat (repeatable)"},
			seedsFlag(), agentConfigFlag(), overrideFlag(),
		}, runFlags("sweep.json and report.html")...),
		Action: a.simulateSweep,
	}
}

func (a *app) simulateSweep(ctx context.Context, c *cli.Command) error {
	if !c.IsSet("vary") {
		return usagef("--vary is required: specify a parameter and its values, such as --vary loss=0,1%%,5%%")
	}
	params, err := simulator.ParseParameters(c.StringSlice("vary"))
	if err != nil {
		return usagef("--vary: %w", err)
	}
	if arms := c.StringSlice("arm"); len(arms) > 0 {
		if len(params) > 1 {
			return usagef("--arm counts as one of a sweep's two parameters: use it with a single --vary")
		}
		if len(arms) == 1 {
			arms = []string{simulator.AsItIs().Label + ":", arms[0]}
		}
		params = append(params, results.Parameter{Key: results.ArmKey, Values: arms})
	}
	points := 1
	for _, p := range params {
		points *= len(p.Values)
	}
	e, applied, err := a.loadExperiment(c)
	if err != nil {
		return err
	}
	seeds := e.Scenario.Seeds
	s, err := a.newSimulation(ctx, c, seeds, points*seeds.Len(), e.Scenario.End())
	if err != nil {
		return err
	}
	s.note(applied)
	s.countExtra(points*seeds.Len(), e.Scenario.End())
	sweep, err := simulator.Sweep(ctx, e, params, s.opts)
	if err = s.finish(err); sweep == nil {
		return cannotRun(err)
	}
	return s.end(ctx, "the sweep", err, documents{
		terminal: func(w io.Writer) error { return report.TerminalSweep(w, sweep, s.report) },
		name:     "sweep.json", json: sweep.Write,
		html: func(w io.Writer) error { return report.HTMLSweep(w, sweep) },
	})
}
