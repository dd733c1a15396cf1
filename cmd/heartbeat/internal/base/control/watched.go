package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/wait"
)

// ErrUnresponsive means that the socket accepts connections, but its process does not serve them.
var ErrUnresponsive = errors.New("the process is paused or hangs")

// CallWatched is Call for a command that may take any time, as long as the daemon answers pings within the timeout.
func CallWatched(ctx context.Context, timeout time.Duration, path, command, argument string, result any) error {
	// A command that is sent to a paused daemon would still run when it continues.
	if err := ping(ctx, path, timeout); err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() {
		for {
			if !wait.For(ctx, timeout/2) {
				return
			}
			if err := ping(ctx, path, timeout); err != nil {
				stop(fmt.Errorf("%w; %s may still take effect", err, command))
			}
		}
	}()
	return Call(ctx, path, command, argument, result)
}

// ping fails only by timeout. Every release refuses the unknown command, which is an answer, and a stopping daemon
// closes its socket before it finishes its commands.
func ping(ctx context.Context, path string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, ErrUnresponsive)
	defer cancel()
	if err := Call(ctx, path, "ping", "", nil); errors.Is(err, ErrUnresponsive) {
		return fmt.Errorf("no response on %s within %v: %w", path, timeout, err)
	}
	return nil
}
