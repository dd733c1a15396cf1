package cli

import (
	"github.com/urfave/cli/v2"

	"heartbeat/gossip/httpapi"
)

func (a *app) leaveCmd() *cli.Command {
	return &cli.Command{
		Name: "leave", Category: categoryAsk,
		Usage:       "leave the cluster gracefully and stop the agent",
		Description: "The other members mark the node as left instead of failed.",
		Action: a.ask(func(c *cli.Context, api *httpapi.Client) error {
			info, err := api.Info(c.Context)
			if err != nil {
				return err
			}
			if err := api.Leave(c.Context); err != nil {
				return err
			}
			return a.print(clean(info.Name) + " has left the cluster; its agent is stopping\n")
		}),
	}
}
