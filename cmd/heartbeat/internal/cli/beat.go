package cli

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

func (a *app) beatCmd() *cli.Command {
	return &cli.Command{
		Name: "beat", Category: categoryAsk,
		Usage:     "pass or fail a TTL check, such as that of a cron job",
		ArgsUsage: "SERVICE",
		Description: "The instance fails if the next beat does not arrive within its TTL:\n" +
			"  backup.sh && heartbeat beat backup --every 25h\n" +
			"SERVICE is an instance ID, which defaults to the service name. The first beat registers\n" +
			"the instance if necessary. Omit --every if its definition has a ttl check.",
		Flags: []cli.Flag{
			&cli.DurationFlag{Name: "every", Usage: "the TTL: expect the next beat within this `DURATION`", DefaultText: "unchanged"},
			&cli.StringSliceFlag{Name: "tag", Usage: "replace the instance's tags with `KEY=VALUE` (repeatable)"},
			&cli.BoolFlag{Name: "fail", Usage: "fail the check until the next beat"},
			&cli.StringFlag{Name: "message", Aliases: []string{"m"}, Usage: "the reason for --fail, a `TEXT` that all members see"},
			&cli.BoolFlag{Name: "remove", Usage: "deregister the instance; if a file defines it, remove only the check that a beat added"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			var tags map[string]string
			if c.IsSet("tag") {
				var err error
				if tags, err = gossip.ParseTags(c.StringSlice("tag")); err != nil {
					return usagef("%w", err)
				}
			}
			every := c.Duration("every")
			if c.IsSet("every") && every < time.Second {
				return usagef("--every %v is too short: the minimum is 1s", every)
			}
			if c.IsSet("message") && !c.Bool("fail") {
				return usagef("--message is the reason for a failure: add --fail")
			}
			if c.Bool("fail") && c.Bool("remove") {
				return usagef("--fail and --remove cannot be combined")
			}
			return a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
				name := c.Args().First()
				if c.Bool("remove") {
					return a.undoBeat(ctx, api, name)
				}
				if c.Bool("fail") {
					return api.FailTTL(ctx, name, every, tags, c.String("message"))
				}
				return api.Beat(ctx, name, every, tags)
			})(ctx, c)
		},
	}
}

func (a *app) undoBeat(ctx context.Context, api *httpapi.Client, id string) error {
	refused := api.RemoveService(ctx, id)
	if e, ok := errors.AsType[*httpapi.APIError](refused); !ok || e.Type != httpapi.ProblemServiceFile {
		return refused
	}
	err := api.ClearTTL(ctx, id)
	if e, ok := errors.AsType[*httpapi.APIError](err); ok && e.Status == http.StatusBadRequest {
		return refused // no beat added a check
	}
	if err != nil {
		return err
	}
	return a.print("removed the TTL check of " + clean(id) + "; the instance is still defined by its file\n")
}
