package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

func (a *app) leaveCmd() *cli.Command {
	return &cli.Command{
		Name: "leave", Category: categoryAsk,
		Usage:       "leave the cluster gracefully and stop the agent",
		Description: "The other members mark the node as left instead of failed.",
		Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
			info, err := api.Info(ctx)
			if err != nil {
				return err
			}
			if err := api.Leave(ctx); err != nil {
				return err
			}
			return a.print(clean(info.Name) + " has left the cluster; its agent is stopping\n")
		}),
	}
}
