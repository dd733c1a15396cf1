package cli

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

// SimulatedHook stands for the task runner and the program of a declared hook. It is for package agentsim, which can
// start no process.
type SimulatedHook struct {
	State   []byte // that the runner has stored
	Program func(httpapi.Event)
}

// Run is the process of the hook. args are those of `heartbeat events`.
func (h *SimulatedHook) Run(ctx context.Context, api *httpapi.Client, args []string, stderr io.Writer) error {
	a := newApp(nil, io.Discard, stderr)
	a.task = taskMode{byRunner: true, state: h.State, saveState: func(next []byte) { h.State = next }}
	a.root.Command("events").Action = func(ctx context.Context, c *cli.Command) error {
		f, err := a.readFollowing(c)
		if err != nil {
			return err
		}
		f.tell = func(_ context.Context, ev httpapi.Event) error {
			h.Program(ev)
			return nil
		}
		return f.run(ctx, api)
	}
	return a.run(ctx, append([]string{"events"}, args...))
}
