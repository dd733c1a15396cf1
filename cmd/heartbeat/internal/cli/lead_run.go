package cli

import (
	"time"

	"github.com/urfave/cli/v2"
)

func (a *app) leadRunVerb() *cli.Command {
	return &cli.Command{
		Name: "run", Usage: "run a command while this host is the leader", ArgsUsage: "NAME -- COMMAND...",
		Description: `  heartbeat lead run worker -- /usr/local/bin/worker
Waits to acquire the lead, runs the command, and stops it before another host can become
leader: with SIGTERM, then with SIGKILL shortly before the lease ends. A command that
fails is restarted. If it exits 0, the lead is released and lead run exits.

The command gets HEARTBEAT_LEAD_NAME and the fencing token HEARTBEAT_LEAD_TERM. The agent
must run on the same host. On Linux, all child processes are killed with the command. On
other systems only its process group is, and nothing is killed while lead run is paused.
Not available on Windows. See docs/lead.md.`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "service", Usage: "be a candidate only while this local `SERVICE` is healthy"},
			&cli.StringSliceFlag{Name: "track-interface", Usage: "be a candidate only while this `INTERFACE` has carrier (repeatable; automatic if the command is heartbeat address)"},
			&cli.DurationFlag{Name: "wait", Usage: "leave a free lead to other hosts for this `DURATION`"},
			&cli.StringFlag{Name: "apart", Usage: "wait one lease longer while this host holds another lead of this `GROUP`"},
			&cli.DurationFlag{Name: "grace", Value: 3 * time.Second, Usage: "the `DURATION` between SIGTERM and SIGKILL; less if the lease is expiring"},
			&cli.StringFlag{Name: "fence", Usage: "a shell `COMMAND` that must succeed first; HEARTBEAT_LEAD_BEFORE names the previous leader, if known"},
			&cli.StringFlag{Name: "on-gain", Usage: "a shell `COMMAND` to run when this host becomes leader"},
			&cli.StringFlag{Name: "on-loss", Usage: "a shell `COMMAND` to run when this host has stopped being leader"},
			&cli.StringFlag{Name: "standby", Usage: "a shell `COMMAND` to keep running while this host is not the leader"},
			&cli.DurationFlag{Name: "keep", Usage: "for a job that all hosts start and one runs: hold the lead for this `DURATION` after the job, and exit if another host is the leader"},
			&cli.IntFlag{Name: "tries", Usage: "after `N` failures, release the lead and exit with the command's code", DefaultText: "no limit"},
			agentWithinFlag(),
		},
		Action: a.leadRun,
	}
}
