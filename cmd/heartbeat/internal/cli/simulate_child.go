package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"heartbeat/simulator"
)

// childName is the hidden verb in which one seed is played: virtual time needs
// a process of its own for each.
const childName = "child"

func (a *app) simulateChildCmd() *cli.Command {
	return &cli.Command{
		Name: childName, Hidden: true, Usage: "run one seed for a parent process",
		Action: func(ctx context.Context, c *cli.Command) error {
			// Ctrl-C on a terminal reaches this process as well as its parent,
			// which then ends it. Were it to end by itself, the parent could take
			// that for a failure.
			return simulator.Child(context.WithoutCancel(ctx), a.stdin, a.stdout)
		},
	}
}
