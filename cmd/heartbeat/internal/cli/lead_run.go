package cli

import (
	"time"

	"github.com/urfave/cli/v3"
)

func (a *app) leadRunCmd() *cli.Command {
	return &cli.Command{
		Name: "run", Usage: "run a command while this host is the leader", ArgsUsage: "NAME -- COMMAND...",
		Description: `  heartbeat lead run worker -- /usr/local/bin/worker
Waits to acquire the lead, runs the command, and stops it before another host can become
leader: with SIGTERM, then with SIGKILL shortly before the lease ends. A command that
fails is restarted. If it exits 0, the lead is released and lead run exits. After SIGTERM,
lead run exits 0 if it was a standby or its command then exits 0, unless that is a job.

With --keep or --run, the command is a scheduled job that all hosts start and one runs.
The voters record each run, and it is not repeated unless --tries allows that. The other
hosts exit 0 once the job has started, and 1 if it has failed or could not be started.
With more than one try, they wait for the result.

The command gets HEARTBEAT_LEAD_NAME and the fencing token HEARTBEAT_LEAD_TERM. The agent
must run on the same host. On Linux, all child processes are killed with the command. On
other systems only its process group is, and nothing is killed while lead run is paused.
Not available on Windows. See docs/features/lead.md.`,
		Flags: []cli.Flag{
			&cli.DurationFlag{Name: "lease", Usage: "the lease, and so the failover time: a `DURATION` of 1s to 10m", DefaultText: "the cluster's"},
			&cli.IntFlag{Name: "priority", Usage: "the candidate with the highest `N` (0 to 255) gets a free lead first"},
			&cli.DurationFlag{Name: "preempt", Usage: "take over from a leader of lower priority after being a candidate for this `DURATION` (1s to 1h)", DefaultText: "never"},
			&cli.BoolFlag{Name: "eligible", Usage: "lead only while an eligible set exists and names this host"},
			&cli.StringFlag{Name: "service", Usage: "be a candidate only while this local `SERVICE` is healthy"},
			&cli.BoolFlag{Name: "fail-open", Usage: "with --service: stay a candidate while its check fails, unless another candidate is healthy"},
			&cli.StringSliceFlag{Name: "track-interface", Usage: "be a candidate only while this `INTERFACE` has carrier (repeatable; automatic if the command is heartbeat address)"},
			&cli.DurationFlag{Name: "wait", Usage: "leave a free lead to other hosts for this `DURATION`"},
			&cli.StringFlag{Name: "apart", Usage: "wait one lease longer while this host holds another lead of this `GROUP`"},
			&cli.DurationFlag{Name: "grace", Value: 3 * time.Second, Usage: "the `DURATION` between SIGTERM and SIGKILL; less if the lease is expiring"},
			&cli.StringFlag{Name: "fence", Usage: "a shell `COMMAND` that must succeed first for each earlier leader that was not fenced and did not release the lead; HEARTBEAT_LEAD_BEFORE names that host, if known"},
			&cli.DurationFlag{Name: "limit", Usage: "stop a scheduled job or a fence command after this `DURATION`; it fails with code 124", DefaultText: "no limit"},
			&cli.DurationFlag{Name: "watchdog", Usage: "stop the command and release the lead unless it sends WATCHDOG=1 to NOTIFY_SOCKET within each `DURATION` (1s or more)", DefaultText: "off"},
			&cli.DurationFlag{Name: "start-timeout", Usage: "with --watchdog: the `DURATION` until the command must send READY=1 or its first WATCHDOG=1 (1s or more)", DefaultText: "90s, or --watchdog if longer"},
			&cli.StringFlag{Name: "on-gain", Usage: "a shell `COMMAND` to run when this host becomes leader"},
			&cli.StringFlag{Name: "on-loss", Usage: "a shell `COMMAND` to run when this host has stopped being leader"},
			&cli.StringFlag{Name: "standby", Usage: "a shell `COMMAND` to keep running while this host is not the leader"},
			&cli.DurationFlag{Name: "keep", Usage: "scheduled job: all invocations until this `DURATION` after a run's end belong to that run"},
			&cli.StringFlag{Name: "run", Usage: "scheduled job: all invocations with this `ID` belong to one run"},
			&cli.DurationFlag{Name: "overdue", Usage: "scheduled job: report a problem if the next run does not start within this `DURATION`"},
			&cli.IntFlag{Name: "tries", Usage: "after `N` failures, release the lead and exit with the command's code", DefaultText: "no limit; 1 for a scheduled job"},
			agentWithinFlag(),
		},
		Action: a.leadRun,
	}
}
