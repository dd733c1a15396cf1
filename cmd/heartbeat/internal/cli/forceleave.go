package cli

import (
	"errors"

	"github.com/urfave/cli/v2"

	"heartbeat/gossip/httpapi"
)

func (a *app) forceLeaveCmd() *cli.Command {
	return &cli.Command{
		Name: "force-leave", Category: categoryAsk,
		Usage:     "mark failed members as left, in the whole cluster",
		ArgsUsage: "[NAME...]",
		Description: "Use it for hosts that will not come back, so that the other members stop trying to\n" +
			"reach them. A node that is still running rejoins by itself.\n\n" +
			"In a NAME, * matches any characters and ? matches one. Patterns, --state and --older-than\n" +
			"select failed members, and with --prune also those that left. They never select a running\n" +
			"member, and selecting none is not an error. Members that the agent has waited for since a\n" +
			"stop count as failed.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "prune", Usage: "also remove them from the member list"},
			&cli.StringFlag{Name: "state", Usage: "only members in this `STATE`: failed, or with --prune left"},
			&cli.DurationFlag{Name: "older-than", Usage: "only members that failed or left at least this `DURATION` ago"},
			&cli.BoolFlag{Name: "dry-run", Usage: "print the selected names and change nothing"},
		},
		Before: checkSelection,
		Action: a.ask(func(c *cli.Context, api *httpapi.Client) error {
			if selectsMany(c) {
				return a.forceLeaveMany(c, api)
			}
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
