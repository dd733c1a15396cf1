package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
)

func (a *app) linksCmd() *cli.Command {
	return &cli.Command{
		Name: "links", Category: categoryAsk,
		Usage: "show broken, one-way, lossy and slow links between members",
		Description: "The agent asks every member what its probes have shown, and groups the problems by host, tag\n" +
			"or subnet. CHECKED is the age of the latest evidence. With --probe, every member first tests up to 32\n" +
			"links by UDP and TCP, which takes up to a minute and needs the admin role. The exit code is 0 if\n" +
			"no link has a problem, and 1 if one does or a member could not be asked.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "probe", Usage: "measure now instead of showing earlier evidence"},
			formatFlag(formatTable, formatJSON, formatYAML),
		},
		Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
			ask := api.Links
			if c.Bool("probe") {
				ask = api.ProbeLinks
			}
			links, err := ask(ctx)
			if err != nil {
				return err
			}
			err = a.show(c.String("format"), links, linksText(a.stdout, links))
			if !links.OK && (err == nil || isClosedPipe(err)) {
				return status(exitFailed)
			}
			return err
		}),
	}
}

func linksText(term *terminal, links *httpapi.Links) string {
	var b strings.Builder
	if links.Headline != "" {
		b.WriteString(clean(links.Headline) + "\n\n")
	}
	if len(links.Problems) > 0 {
		t := newTable(term, "FROM", "TO", "SINCE", "CHECKED", "PROBLEM")
		for _, p := range links.Problems {
			t.add(plain(clean(p.From)), plain(clean(p.To)), plain(words.Span(links.At.Sub(p.Since))),
				plain(ago(links.At, p.Checked)), plain(clean(p.Message)))
		}
		b.WriteString(t.String() + "\n")
	}
	for _, u := range links.Unknown {
		writeProblem(&b, term, "unknown", clean(u.Message))
	}
	if len(links.Unknown) > 0 {
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "%s (asked %s)\n", clean(links.Summary), clean(links.Node))
	return b.String()
}
