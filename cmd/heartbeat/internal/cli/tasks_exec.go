package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"heartbeat/cmd/heartbeat/internal/tasks"
)

// taskMode is how a command runs for the task runner. The zero value is an ordinary invocation.
type taskMode struct {
	checkOnly bool      // stop before the first request to the agent
	reports   io.Writer // see tasks.OpenReports
}

// report tells the runner that the command's work has failed, or with "" that it has succeeded.
func (m taskMode) report(problem string) {
	if m.reports != nil {
		_, _ = fmt.Fprintf(m.reports, "%.500s\n", strings.Join(strings.Fields(problem), " ")) // fails only if the runner is gone
	}
}

func (a *app) taskExecCmd() *cli.Command {
	return &cli.Command{
		Name: "exec", Hidden: true, ArgsUsage: "COMMAND...", Usage: "run a heartbeat command for `heartbeat tasks run`",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "check", Usage: "only validate the command"}},
		Action: func(c *cli.Context) error {
			inner := newApp(a.stdin, a.stdout.Writer, a.stderr)
			if inner.task.checkOnly = c.Bool("check"); !inner.task.checkOnly {
				inner.task.reports = tasks.OpenReports()
			}
			return inner.run(c.Context, c.Args().Slice())
		},
	}
}
