package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/control"
)

const flagControl = "control"

// controlTimeout is how long a daemon may be unresponsive without --timeout.
const controlTimeout = 10 * time.Second

// callControl sends a command to the socket that --control names. hint says what to do if nothing listens there.
func callControl(ctx context.Context, c *cli.Command, command, argument string, result any, hint string) error {
	path := c.String(flagControl)
	var err error
	if d := c.Duration(flagTimeout); d > 0 {
		ctx, cancel := context.WithTimeoutCause(ctx, d, fmt.Errorf("no response on %s within %v", path, d))
		defer cancel()
		err = control.Call(ctx, path, command, argument, result)
	} else {
		err = control.CallWatched(ctx, controlTimeout, path, command, argument, result)
	}
	switch _, refused := errors.AsType[control.Refused](err); {
	case err == nil || ctx.Err() != nil:
		return err
	case refused:
		return usagef("%s failed, and nothing has changed:\n%w", command, err)
	case errors.Is(err, control.ErrUnresponsive):
		hint = "resume or restart it"
	case errors.Is(err, fs.ErrPermission):
		return &failure{code: exitUnauthorised, err: err, hint: "run this command as root"}
	}
	return &failure{code: exitUnreachable, err: err, hint: hint}
}
