package cli

import (
	"context"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/simulator/scenario"
)

func (a *app) simulateGenerateCmd() *cli.Command {
	return &cli.Command{
		Name: "generate", Usage: "generate a scenario with random faults",
		Description: "The scenario has partitions, degraded links, pauses, stalls, kills and restarts,\n" +
			"with idle periods between them. Fewer than half of the nodes are stopped or paused\n" +
			"at once, and a quarter are never stopped. All views must converge within 15 s after\n" +
			"the last fault ends. The same flags always produce the same file.",
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "nodes", Value: 12, Usage: "`SIZE` of the cluster, at least 4"},
			&cli.DurationFlag{Name: "duration", Value: 2 * time.Hour, Usage: "inject faults for this `TIME`, at least 1m"},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "random `SEED`"},
			&cli.StringFlag{Name: "faults", Usage: "use only these `KINDS` of faults, from " + strings.Join(scenario.RandomFaults(), ","), DefaultText: "all"},
		},
		Action: func(_ context.Context, c *cli.Command) error {
			r := scenario.Random{Nodes: c.Int("nodes"), Duration: c.Duration("duration"), Seed: c.Uint64("seed")}
			if c.IsSet("faults") {
				for kind := range strings.SplitSeq(c.String("faults"), ",") {
					r.Faults = append(r.Faults, strings.TrimSpace(kind))
				}
			}
			data, err := scenario.GenerateRandom(r)
			if err != nil {
				return usagef("%w", err)
			}
			return a.print(string(data))
		},
	}
}
