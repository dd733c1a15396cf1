//go:build !linux

package cli

import (
	"errors"

	"github.com/urfave/cli/v2"
)

func (a *app) address(*cli.Context) error {
	return &failure{code: exitUsage, err: errors.New("`heartbeat address` needs Linux")}
}
