package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/simulator/report"
	"heartbeat/simulator/scenario"
)

func (a *app) simulateCheckCmd() *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "validate a scenario and describe its timeline without running it", ArgsUsage: scenarioArg,
		Flags: []cli.Flag{seedsFlag(), overrideFlag()},
		Action: func(_ context.Context, c *cli.Command) error {
			e, _, err := a.loadExperiment(c)
			if err != nil {
				return err
			}
			return scenario.Explain(plaintext.Writer{Out: a.stdout}, e.Scenario)
		},
	}
}

func (a *app) simulateSchemaCmd() *cli.Command {
	return &cli.Command{
		Name: "schema", Usage: "print the JSON Schema of scenario files, for editors",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "result", Usage: "print the schema of result.json instead"}},
		Action: func(_ context.Context, c *cli.Command) error {
			if c.Bool("result") {
				return a.print(string(report.Schema()))
			}
			return a.print(string(scenario.Schema()))
		},
	}
}
