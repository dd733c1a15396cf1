package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

func (a *app) whyCmd() *cli.Command {
	return &cli.Command{
		Name: "why", Category: categoryAsk,
		Usage:     "explain why a member is alive, suspect, failed or left",
		ArgsUsage: "NAME",
		Description: "Gives the state and its cause, then the steps of the latest episode, as the queried node saw\n" +
			"them. That node then probes a member that is not alive, for up to 2s. The last two lines\n" +
			"say what it found, and what to do.\n" +
			"`heartbeat journal NAME` lists all records, and `heartbeat help words` defines the terms.\n" +
			"--cluster compares several agents. Name them with --address A --address B, or with\n" +
			"HEARTBEAT_ADDRESS=A,B; all get the same token and certificates. The exit code is then 0 if\n" +
			"all responding agents agree on the member's state and incarnation, and 1 otherwise.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "cluster", Usage: "query every agent in --address and compare their views"},
			formatFlag(formatTable, formatJSON, formatYAML),
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if c.Bool("cluster") {
				return a.whyCluster(ctx, c)
			}
			return a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
				return a.why(ctx, c, api, c.Args().First())
			})(ctx, c)
		},
	}
}

// why prints the story at once, and then what a probe finds.
func (a *app) why(ctx context.Context, c *cli.Command, api *httpapi.Client, name string) error {
	why, err := api.Story(ctx, name)
	if err != nil {
		return noSuchMember(ctx, api, name, err)
	}
	format := c.String("format")
	if format == formatTable {
		if err := a.print(whyText(a.stdout, why)); err != nil {
			return err
		}
	}
	if why.Member != nil && why.Member.State != membership.Alive.String() {
		switch probed, err := api.Why(ctx, name); {
		case err == nil:
			why = probed
		case errors.Is(ctx.Err(), context.DeadlineExceeded):
			a.note("--timeout ended before the probe of %s, which takes up to 2s", clean(name))
		default:
			return noSuchMember(ctx, api, name, err)
		}
	}
	if format != formatTable {
		return a.document(format, why)
	}
	return a.print(presentText(a.stdout, why.Present))
}

func presentText(term *terminal, p *httpapi.Present) string {
	if p == nil {
		return ""
	}
	return term.wrap("Now:  "+clean(p.Finding)+"\n") + term.wrap("Next: "+clean(p.Advice)+"\n")
}

// whyText puts the answer first, and then the steps that led to it.
func whyText(term *terminal, why *httpapi.Why) string {
	var b strings.Builder
	for _, line := range why.Story {
		b.WriteString(term.wrap(clean(line) + "\n"))
	}
	if len(why.Steps) > 0 {
		began, layout := why.Steps[0].At, "15:04:05.000"
		if began.UTC().Format(time.DateOnly) != why.At.UTC().Format(time.DateOnly) {
			layout = time.DateOnly + " " + layout
		}
		t := newTable(term, "", "", "").withoutHeader()
		for _, step := range why.Steps {
			t.add(plain(step.At.UTC().Format(layout)), plain(after(step.At.Sub(began))), plain(clean(step.Text)))
		}
		b.WriteString("\n" + t.String())
	}
	footer := fmt.Sprintf("Times are when %s learned each step (UTC). All records: heartbeat journal %s", why.Node, quoted(why.Name))
	if len(why.Steps) == 0 {
		footer = fmt.Sprintf("This is %s's view. All records: heartbeat journal %s", why.Node, quoted(why.Name))
	}
	return b.String() + "\n" + term.wrap(clean(footer)+"\n")
}

// after is "+1.234s".
func after(d time.Duration) string { return fmt.Sprintf("+%.3fs", d.Seconds()) }
