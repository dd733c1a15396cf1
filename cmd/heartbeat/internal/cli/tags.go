package cli

import (
	"context"
	"maps"
	"slices"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

func (a *app) tagsCmd() *cli.Command {
	format := func() []cli.Flag { return []cli.Flag{formatFlag(formatTable, formatJSON, formatYAML)} }
	return &cli.Command{
		Name: "tags", Category: categoryAsk,
		Usage: "show and change this node's tags",
		Description: "Changes reach the whole cluster and are saved in data_dir. They last until the same\nkey changes in the configuration (node.tags).\n" +
			"With node.save_tags: false, they also end when the agent restarts.",
		Commands: []*cli.Command{
			{
				Name: "show", Usage: "show the tags", Flags: format(),
				Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
					tags, err := api.Tags(ctx)
					return a.printTags(c, tags, err)
				}),
			},
			{
				Name: "set", Usage: "add or change tags, then show all tags", ArgsUsage: "KEY=VALUE...", Flags: format(),
				Action: func(ctx context.Context, c *cli.Command) error {
					set, err := gossip.ParseTags(c.Args().Slice())
					if err != nil {
						return usagef("%w", err)
					}
					return a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
						tags, err := api.UpdateTags(ctx, set, nil)
						return a.printTags(c, tags, err)
					})(ctx, c)
				},
			},
			{
				Name: "remove", Usage: "remove tags, then show the remaining ones", ArgsUsage: "KEY...", Flags: format(),
				Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
					tags, err := api.UpdateTags(ctx, nil, c.Args().Slice())
					return a.printTags(c, tags, err)
				}),
			},
		},
	}
}

func (a *app) printTags(c *cli.Command, tags map[string]string, err error) error {
	if err != nil {
		return err
	}
	t := newTable(a.stdout, "KEY", "VALUE")
	for _, k := range slices.Sorted(maps.Keys(tags)) {
		t.add(plain(clean(k)), plain(clean(tags[k])))
	}
	return a.show(c.String("format"), httpapi.Tags{Tags: tags}, t.String())
}
