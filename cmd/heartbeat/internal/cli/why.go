package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"heartbeat/gossip/httpapi"
)

func (a *app) whyCmd() *cli.Command {
	return &cli.Command{
		Name: "why", Category: categoryAsk,
		Usage:     "explain why a member is alive, suspect, failed or left",
		ArgsUsage: "NAME",
		Description: "Explains the state from the queried node's journal, then lists the evidence from the first\n" +
			"accusation on. `heartbeat help words` defines the terms.\n" +
			"--cluster compares several agents. Name them with --address A --address B, or with\n" +
			"HEARTBEAT_ADDRESS=A,B; all get the same token and certificates. The exit code is then 0 if\n" +
			"all responding agents agree on the member's state and incarnation, and 1 otherwise.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "cluster", Usage: "query every agent in --address and compare their views"},
			formatFlag(formatTable, formatJSON, formatYAML),
		},
		Action: func(c *cli.Context) error {
			if c.Bool("cluster") {
				return a.whyCluster(c)
			}
			return a.ask(func(c *cli.Context, api *httpapi.Client) error {
				name := c.Args().First()
				why, err := api.Why(c.Context, name)
				if err != nil {
					return noSuchMember(c.Context, api, name, err)
				}
				if format := c.String("format"); format != formatTable {
					return a.document(format, why)
				}
				return a.print(a.stdout.wrap(storyText(why)) + evidenceText(a.stdout, why))
			})(c)
		},
	}
}

func storyText(why *httpapi.Why) string {
	var b strings.Builder
	for _, line := range why.Story {
		b.WriteString(clean(line) + "\n")
	}
	return b.String()
}

// evidenceText is the journal from the latest case on, with times counted from
// its beginning; empty when there is none.
func evidenceText(term *terminal, why *httpapi.Why) string {
	if why.Case == nil {
		return ""
	}
	t := newTable(term, "TIME", "AFTER", "KIND", "INCARNATION", "BY", "NOTE")
	for _, e := range why.Evidence {
		if e.At.Before(why.Case.Began) {
			continue
		}
		t.add(plain(stamp(e.At)), plain(after(e.At.Sub(why.Case.Began))), styled(styleKinds, clean(e.Kind)), plain(fmt.Sprint(e.Incarnation)),
			plain(orDash(clean(e.By))), plain(orDash(clean(e.Note))))
	}
	return "\n" + t.String()
}

// after is "+1.234s".
func after(d time.Duration) string { return fmt.Sprintf("+%.3fs", d.Seconds()) }
