//go:build !linux

package cli

import (
	"context"
	"errors"

	"github.com/urfave/cli/v3"
)

func (a *app) address(context.Context, *cli.Command) error {
	return &failure{code: exitUsage, err: errors.New("`heartbeat address` needs Linux")}
}
