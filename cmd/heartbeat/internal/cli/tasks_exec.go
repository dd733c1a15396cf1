package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/watchdog"
	"heartbeat/cmd/heartbeat/internal/runners/tasks"
	"heartbeat/gossip/httpapi"
)

// taskMode is how a command runs for the task runner. The zero value is an ordinary invocation.
type taskMode struct {
	checkOnly bool // stop before the first request to the agent
	byRunner  bool
	reports   func(tasks.Report) // nil: nobody listens
	loops     *watchdog.Watchdog // the task's heartbeats depend on these; nil: it sends none
	state     []byte             // that the task's last process has saved
	saveState func([]byte)       // nil: nobody stores it
}

func (m taskMode) send(r tasks.Report) {
	if m.reports != nil {
		m.reports(r)
	}
}

// declare makes a long-running command known to the cluster, unless the runner does that.
func (m *taskMode) declare(api *httpapi.Client, source string, t httpapi.ReportedTask) (stop func()) {
	if m.byRunner {
		return func() {}
	}
	m.loops = new(watchdog.Watchdog)
	m.reports, stop = tasks.Declare(api, fmt.Sprintf("%.200s", source), t, m.loops)
	return stop
}

func (a *app) taskExecCmd() *cli.Command {
	return &cli.Command{
		Name: "exec", Hidden: true, ArgsUsage: "COMMAND...", Usage: "run a heartbeat command for `heartbeat tasks run`",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "check", Usage: "only validate the command"}},
		Action: func(ctx context.Context, c *cli.Command) error {
			inner := newApp(a.stdin, a.stdout.Writer, a.stderr)
			if inner.task.checkOnly = c.Bool("check"); !inner.task.checkOnly {
				inner.task.byRunner, inner.task.loops = true, new(watchdog.Watchdog)
				beating, stop := context.WithCancel(context.WithoutCancel(ctx)) // heartbeats go on during the grace
				defer stop()
				inner.task.reports = tasks.SendHeartbeats(beating, inner.task.loops, tasks.OpenReports())
				inner.task.state, inner.task.saveState = tasks.OpenState(a.stdin)
			}
			return inner.run(ctx, c.Args().Slice())
		},
	}
}

const (
	// idleBeat is how often a task's loop renews its health while it has nothing to do.
	idleBeat = 3 * time.Second
	// requestTime is what a pass of such a loop may spend on requests to the agent.
	requestTime = time.Minute
)
