package agent

import (
	"context"
	"errors"
	"os"
	"os/signal"
)

// ErrRestart is the cause of Run's context if the agent is started again at once.
var ErrRestart = errors.New("the agent is restarting")

// restartSignalVariable set to SIGINT makes that signal a restart too. Installed systemd units set it.
const restartSignalVariable = "RESTART_KILL_SIGNAL"

// WithRestartSignal returns a context that ends with parent, or with the cause ErrRestart at a restart signal.
func WithRestartSignal(parent context.Context) (context.Context, func()) {
	restart := make(chan os.Signal, 1)
	notifyOfRestart(restart)
	if os.Getenv(restartSignalVariable) == "SIGINT" {
		signal.Notify(restart, os.Interrupt)
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(parent))
	go func() {
		var cause error
		select {
		case <-restart:
			cause = ErrRestart
		case <-parent.Done():
		case <-ctx.Done():
		}
		signal.Stop(restart) // SIGINT ends parent too; this waits until it has been delivered to all channels
		if len(restart) > 0 {
			cause = ErrRestart
		}
		cancel(cause)
	}()
	return ctx, func() { cancel(nil) }
}
