package agent

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"heartbeat/cmd/heartbeat/internal/base/control"
)

// ReloadCommand is the one command of the agent's control socket. Its result is an httpapi.ReloadAnswer.
const ReloadCommand = "reload"

// serveControl lets the unit's ExecReload learn the result of a reload, whatever the API's address and credentials are.
func (a *agent) serveControl(ctx context.Context) {
	dir, _, _ := strings.Cut(os.Getenv("RUNTIME_DIRECTORY"), ":")
	if dir == "" || a.opts.Reload == nil {
		return
	}
	ln, err := control.Listen(ctx, filepath.Join(dir, "reload.sock"))
	if err != nil {
		a.log.Warn().Err(err).Msg("systemctl reload will fail; use heartbeat reload or SIGHUP")
		return
	}
	reload := func(ctx context.Context, _ string) (any, error) { return a.askReload(ctx) }
	a.work.Go(func() { control.Serve(ctx, ln, control.Handlers{ReloadCommand: reload}) })
}
