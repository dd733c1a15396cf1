package cli

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"heartbeat/simulator"
	"heartbeat/simulator/engine"
	results "heartbeat/simulator/oracle/result"
	"heartbeat/simulator/report"
)

func (a *app) simulateCompareCmd() *cli.Command {
	return &cli.Command{
		Name: "compare", Usage: "compare settings, scenarios or engines using the same seeds", ArgsUsage: scenarioArg,
		Description: "Each configuration is an arm, and the first --arm is the baseline. A single arm is\n" +
			"compared with the unmodified scenario. The presets are memberlist (upstream memberlist\n" +
			"alone, with its defaults), memberlist-fast (the same with a probe interval of 380ms),\n" +
			"swim (memberlist without Lifeguard), replacement (heartbeat/gossip/memberlist), verdicts\n" +
			"(heartbeat without partition healing or digests) and heartbeat (all defaults). An arm\n" +
			"can also be another scenario; if it has the same steps, each seed produces the same\n" +
			"crashes. Use at least 12 seeds, because with few seeds only very large differences\n" +
			"are statistically significant.\n" +
			extraRunsHelp +
			"The exit code is 0 if all runs finished.",
		Flags: append([]cli.Flag{
			&cli.StringSliceFlag{Name: "arm",
				Usage: "an `ARM` to compare, given as LABEL:KEY=VALUE,KEY=VALUE, a preset or another scenario (repeatable)"},
			&cli.StringFlag{Name: "engines", Usage: "compare these `ENGINES` instead of arms, such as virtual,netns"},
			seedsFlag(), agentConfigFlag(), overrideFlag(),
		}, runFlags("comparison.json and report.html")...),
		Action: a.simulateCompare,
	}
}

func (a *app) simulateCompare(ctx context.Context, c *cli.Command) error {
	arms, err := compareArms(c)
	if err != nil {
		return err
	}
	var engines []engine.Engine
	if c.IsSet("engines") {
		if engines, err = a.enginesOf(c); err != nil {
			return err
		}
		defer closeEngines(engines...)
	}
	e, applied, err := a.loadExperiment(c)
	if err != nil {
		return err
	}
	seeds, end := e.Scenario.Seeds, e.Scenario.End()
	if engines != nil { // runs in virtual time say nothing about the time that the others need
		end = 0
	}
	s, err := a.newSimulation(ctx, c, seeds, max(len(arms), len(engines))*seeds.Len(), end)
	if err != nil {
		return err
	}
	s.note(applied)
	s.note(realTime(seeds.Len(), e.Scenario.End(), engines...))
	var comparison *results.Comparison
	if engines != nil {
		comparison, err = simulator.CompareEngines(ctx, e, engines, s.opts)
	} else {
		s.countExtra(len(arms)*seeds.Len(), e.Scenario.End())
		comparison, err = simulator.Compare(ctx, e, arms, s.opts)
	}
	if err = s.finish(err); comparison == nil {
		return cannotRun(err)
	}
	return s.end(ctx, "the comparison", err, documents{
		terminal: func(w io.Writer) error { return report.TerminalComparison(w, comparison, s.report) },
		name:     "comparison.json", json: comparison.Write,
		html: func(w io.Writer) error { return report.HTMLComparison(w, comparison) },
	})
}

// compareArms reads --arm; there are none when engines are compared.
func compareArms(c *cli.Command) ([]simulator.Arm, error) {
	switch {
	case c.IsSet("arm") && c.IsSet("engines"):
		return nil, usagef("--arm and --engines cannot be used together: compare either settings or engines")
	case c.IsSet("engines"):
		return nil, nil
	case !c.IsSet("arm"):
		return nil, usagef("--arm is required: specify what to compare, such as --arm swim or --arm fast:probe.interval=500ms,probe.timeout=200ms, or use --engines virtual,netns")
	}
	var arms []simulator.Arm
	for _, text := range c.StringSlice("arm") {
		arm, err := simulator.ParseArm(text)
		if err != nil {
			return nil, usagef("--arm: %w", err)
		}
		arms = append(arms, arm)
	}
	if len(arms) == 1 {
		arms = []simulator.Arm{simulator.AsItIs(), arms[0]}
	}
	return arms, nil
}
