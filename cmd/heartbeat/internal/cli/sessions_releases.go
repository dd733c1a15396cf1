package cli

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

func (a *app) releasesCommand() *cli.Command {
	return &cli.Command{
		Name: "releases", Usage: "list this node's pending releases, oldest first",
		Flags: []cli.Flag{
			formatFlag(formatTable, formatJSON, formatYAML),
			&cli.IntFlag{Name: "max", Value: 1000, Usage: "list at most `N` releases, up to 100000"},
		},
		Action: a.ask(a.listReleases),
	}
}

func (a *app) listReleases(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
	if most := c.Int("max"); most < 1 || most > 100_000 {
		return usagef("--max must be 1 to 100000")
	}
	all, err := api.PendingReleases(ctx, c.Int("max"))
	if err != nil {
		return err
	}
	if format := c.String("format"); format != formatTable {
		return a.document(format, all)
	}
	if all.Pending == 0 {
		a.note("%s has no pending releases; other nodes have their own", clean(all.Node))
		return nil
	}
	t, now := newTable(a.stdout, "SESSION", "REASON", "NODE", "ENDED", "ATTEMPTS", "STATE", "LAST ERROR"), a.now()
	for _, r := range all.Releases {
		state := "waiting"
		if r.Claimed {
			state = "running"
		} else if r.RetryAt != nil {
			state = "retry in " + max(r.RetryAt.Sub(now).Round(time.Second), time.Second).String()
		}
		t.add(plain(clean(r.ID)), plain(clean(r.Kind)), plain(clean(r.Node)), plain(ago(now, r.At)),
			plain(strconv.Itoa(r.Attempts)), plain(state), plain(orDash(clean(r.LastError))))
	}
	if err := a.print(t.String()); err != nil {
		return err
	}
	if len(all.Releases) < all.Pending {
		a.note("showing the oldest %d of %d pending releases; see --max", len(all.Releases), all.Pending)
	}
	return nil
}

// changeReleasesCommand makes retry or discard.
func (a *app) changeReleasesCommand(name, usage, done string) *cli.Command {
	return &cli.Command{
		Name: name, Usage: usage, ArgsUsage: "[ID...]",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "all", Usage: "select all of this node's pending releases"}},
		Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
			which := httpapi.ReleaseSelection{IDs: c.Args().Slice(), All: c.Bool("all")}
			if which.All == (len(which.IDs) > 0) {
				return usagef("heartbeat sessions %s needs either session IDs or --all", name)
			}
			change := api.RetryReleases
			if name == "discard" {
				change = api.DiscardReleases
			}
			changed, err := change(ctx, which)
			if err != nil {
				return err
			}
			if err := a.print(fmt.Sprintf("releases %s: %d\n", done, changed.Count)); err != nil || len(changed.Unknown) == 0 {
				return err
			}
			return notFound("no pending release on this node for %s", someIDs(changed.Unknown))
		}),
	}
}
