package cli

import (
	"context"
	"errors"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/runners/leadrun/supervisor"
)

func (a *app) leadRun(context.Context, *cli.Command) error {
	return &failure{code: exitUsage, err: errors.New("`heartbeat lead run` is not available on Windows, which cannot stop a command in time if its supervisor is paused"),
		hint: "hold the lead through POST /v1/leads/{name}/hold, and stop your work by the deadlines that it reports"}
}

func (a *app) leadKeepCmd() *cli.Command {
	return &cli.Command{Name: supervisor.Verb, Hidden: true, Action: a.leadRun}
}
