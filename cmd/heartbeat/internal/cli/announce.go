package cli

import (
	"context"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

func (a *app) announceCmd() *cli.Command {
	return &cli.Command{
		Name: "announce", Category: categoryAsk,
		Usage:     "broadcast a short text to all members, or list the announcements",
		ArgsUsage: "[KEY] [TEXT]",
		Description: "Every node emits an event for the announcement, and lists it from then on:\n" +
			"  heartbeat announce deploy v2.5\n" +
			"A node has one text for each of up to 16 keys. An empty text ('') removes the key.",
		Flags: []cli.Flag{formatFlag(formatTable, formatJSON, formatYAML)},
		Action: func(ctx context.Context, c *cli.Command) error {
			if c.Args().Len() == 1 {
				return usagef("announce takes a key and a text: heartbeat announce %s TEXT", quoted(c.Args().First()))
			}
			return a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
				if c.Args().Len() == 2 {
					return api.Announce(ctx, c.Args().Get(0), c.Args().Get(1))
				}
				all, err := api.Announcements(ctx)
				if err != nil {
					return err
				}
				t := newTable(a.stdout, "NODE", "SINCE", "KEY", "TEXT")
				for _, one := range all {
					t.add(plain(clean(one.Node)), plain(ago(time.Now(), one.At)), plain(clean(one.Key)), plain(clean(one.Text)))
				}
				return a.show(c.String("format"), httpapi.Announcements{Announcements: all}, t.sortByName().String())
			})(ctx, c)
		},
	}
}
