package cli

import (
	"context"
	"os"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/runners/leadrun/until"
	"heartbeat/cmd/heartbeat/internal/runners/virtualip"
)

func (a *app) address(ctx context.Context, c *cli.Command) error {
	specs, err := virtualip.Parse(c.Args().Slice(), c.StringSlice("dev"))
	if err != nil {
		return usagef("%w", err)
	}
	path := os.Getenv(until.Variable)
	if path == "" {
		return usagef("a virtual IP needs a lead: heartbeat lead run vip -- heartbeat address %s --dev %s",
			specs[0].Prefix, quoted(specs[0].Interface))
	}
	lease, err := until.Open(path)
	if err != nil {
		return err
	}
	return virtualip.Hold(ctx, specs, lease, func(text string) { a.note("%s", text) })
}
