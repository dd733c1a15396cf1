package cli

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

func (a *app) journalCmd() *cli.Command {
	return &cli.Command{
		Name: "journal", Category: categoryAsk,
		Usage:       "show the failure detector's records for one member or all",
		ArgsUsage:   "[NAME]",
		Description: "Lists the oldest entry first. The journal is bounded, so old entries are dropped.",
		Flags:       []cli.Flag{formatFlag(formatTable, formatJSON, formatJSONL, formatYAML)},
		Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
			name := c.Args().First()
			journal, err := api.Journal(ctx, name)
			if err != nil {
				return noSuchMember(ctx, api, name, err)
			}
			format := c.String("format")
			err = printList(a, format, journal, journal.Entries, nil, func() *table { return journalTable(a.stdout, journal) })
			if err != nil || format != formatTable {
				return err
			}
			a.noteCondition(ctx, api, journal.Node, journal.Condition)
			return nil
		}),
	}
}

func journalTable(term *terminal, journal *httpapi.Journal) *table {
	t := newTable(term, "TIME", "MEMBER", "KIND", "INCARNATION", "BY", "VIA", "NOTE")
	for _, e := range journal.Entries {
		incarnation := "-" // memberlist does not tell it at a join
		if e.Incarnation != 0 {
			incarnation = fmt.Sprint(e.Incarnation)
		}
		t.add(plain(stamp(e.At)), plain(clean(e.Member)), styled(styleKinds, clean(e.Kind)), plain(incarnation),
			plain(orDash(clean(e.By))), plain(clean(e.Via)), plain(clean(e.Note)))
	}
	return t
}
