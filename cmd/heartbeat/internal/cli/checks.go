package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

func (a *app) checksCmd() *cli.Command {
	return &cli.Command{
		Name: "checks", Category: categoryAsk,
		Usage:     "show the last result and output of this host's health checks",
		ArgsUsage: "[SERVICE]",
		Description: "Output may contain secrets, so it stays on its host, and reading it needs the admin role.\n" +
			"TTL checks are omitted. With SERVICE, the exit code is 5 if none of its checks has run here.",
		Flags: []cli.Flag{formatFlag(formatText, formatJSON, formatYAML)},
		Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
			results, err := api.Checks(ctx)
			if err != nil {
				return err
			}
			if name := c.Args().First(); name != "" {
				results.Checks = slices.DeleteFunc(results.Checks, func(r httpapi.CheckResult) bool {
					return r.Service != name && r.ID != name
				})
				if len(results.Checks) == 0 {
					return &failure{code: exitNoMember, err: fmt.Errorf("no check of %s has run on this host", quoted(name)),
						hint: "`heartbeat services` lists the hosts of each service"}
				}
			}
			if format := c.String("format"); format != formatText {
				return a.document(format, results)
			}
			if len(results.Checks) == 0 {
				a.note("no check has run on this host")
			}
			return a.print(checksText(results.Checks))
		}),
	}
}

func checksText(results []httpapi.CheckResult) string {
	var b strings.Builder
	for _, r := range results {
		fmt.Fprintf(&b, "%s  %s  %s: %s\n", stamp(r.At), clean(r.ID), clean(r.Check), clean(r.Result))
		for line := range strings.Lines(r.Output) {
			b.WriteString("    " + clean(strings.TrimSuffix(line, "\n")) + "\n")
		}
	}
	return b.String()
}
