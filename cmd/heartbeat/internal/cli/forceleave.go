package cli

import (
	"errors"

	"github.com/urfave/cli/v2"

	"heartbeat/gossip/httpapi"
)

func (a *app) forceLeaveCmd() *cli.Command {
	return &cli.Command{
		Name: "force-leave", Category: categoryAsk,
		Usage:     "mark a failed member as left, in the whole cluster",
		ArgsUsage: "NAME",
		Description: "Use it for a host that will not come back, so that the other members stop trying to\n" +
			"reach it. A node that is still running rejoins by itself.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "prune", Usage: "also remove it from the member list"},
		},
		Action: a.ask(func(c *cli.Context, api *httpapi.Client) error {
			name, prune := c.Args().First(), c.Bool("prune")
			if err := api.ForceLeave(c.Context, name, prune); err != nil {
				return noSuchMember(c.Context, api, name, err)
			}
			said := " is marked as left"
			if prune {
				// The engine may take some seconds to give it up, and then it is still there.
				switch _, err := api.Member(c.Context, name); {
				case errors.Is(err, httpapi.ErrNoSuchMember):
					said = " was removed from the member list"
				default:
					said += ", and will be removed from the member list within seconds"
				}
			}
			return a.print(clean(name) + said + "\n")
		}),
	}
}
