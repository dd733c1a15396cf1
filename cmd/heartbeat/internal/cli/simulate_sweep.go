package cli

import (
	"io"

	"github.com/urfave/cli/v2"

	"heartbeat/simulator"
	"heartbeat/simulator/report"
)

func (a *app) simulateSweepCmd() *cli.Command {
	return &cli.Command{
		Name: "sweep", Usage: "run a scenario for every combination of one or two parameters", ArgsUsage: scenarioArg,
		Description: "The table has a row for each combination, and a bar for the measure that varies most.\n" +
			"Expectations do not affect the exit code, which is 0 if all runs finished.",
		Flags: append([]cli.Flag{
			&cli.StringSliceFlag{Name: "vary",
				Usage: "`KEY=VALUES` to vary, as a list (loss=0,1%,5%) or a range (nodes=10..50/10); the key for is a fault's duration; use once or twice"},
			seedsFlag(), agentConfigFlag(), overrideFlag(),
		}, runFlags("sweep.json and report.html")...),
		Action: a.simulateSweep,
	}
}

func (a *app) simulateSweep(c *cli.Context) error {
	if !c.IsSet("vary") {
		return usagef("--vary is required: specify a parameter and its values, such as --vary loss=0,1%%,5%%")
	}
	params, err := simulator.ParseParameters(c.StringSlice("vary"))
	if err != nil {
		return usagef("--vary: %w", err)
	}
	points := 1
	for _, p := range params {
		points *= len(p.Values)
	}
	e, applied, err := loadExperiment(c)
	if err != nil {
		return err
	}
	seeds := e.Scenario.Seeds
	s, err := a.newSimulation(c, seeds, points*seeds.Len(), e.Scenario.End())
	if err != nil {
		return err
	}
	s.note(applied)
	sweep, err := simulator.Sweep(c.Context, e, params, s.opts)
	if err = s.finish(err); sweep == nil {
		return cannotRun(err)
	}
	return s.end(c.Context, "the sweep", err, documents{
		terminal: func(w io.Writer) error { return report.TerminalSweep(w, sweep, s.report) },
		name:     "sweep.json", json: sweep.Write,
		html: func(w io.Writer) error { return report.HTMLSweep(w, sweep) },
	})
}
