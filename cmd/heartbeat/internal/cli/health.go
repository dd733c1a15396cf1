package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

func (a *app) healthCmd() *cli.Command {
	return &cli.Command{
		Name: "health", Category: categoryAsk,
		Usage: "exit 0 if the agent is healthy, and 1 if not",
		Description: "Intended for a container's HEALTHCHECK, which allows no other exit codes. An agent that\n" +
			"does not respond, or refuses the request, is unhealthy. For the cluster's health, use\n" +
			"`heartbeat status`.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "ready", Usage: "also require that the node has joined its cluster"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			err := a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
				if !c.Bool("ready") {
					return api.Health(ctx)
				}
				readiness, err := api.Ready(ctx)
				if err == nil && !readiness.Ready {
					err = fmt.Errorf("not ready: %s", clean(readiness.Reason))
				}
				return err
			})(ctx, c)
			if f, ok := errors.AsType[*failure](err); ok && f.code != exitUsage {
				f.code = exitFailed
			}
			if err != nil {
				return err
			}
			return a.print("ok\n")
		},
	}
}
