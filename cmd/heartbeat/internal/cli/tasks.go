package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/cli/systemagent"
	"heartbeat/cmd/heartbeat/internal/runners/tasks"
	"heartbeat/gossip/httpapi"
)

// isUnitRunner reports whether the command addresses the task runner of the systemd unit.
func isUnitRunner(c *cli.Command) bool {
	return c.String(flagControl) == tasks.DefaultControl && systemagent.Installed() && systemagent.HasSystemd()
}

func startRunner(c *cli.Command) string {
	if isUnitRunner(c) {
		return "start the runner with systemctl enable --now heartbeat-tasks"
	}
	return "start the runner with heartbeat tasks run"
}

func (a *app) tasksCmd() *cli.Command {
	control := func() cli.Flag {
		return &cli.StringFlag{Name: flagControl, Value: tasks.DefaultControl, Local: true,
			Usage: "`PATH` of the runner's control socket"}
	}
	return &cli.Command{
		Name: "tasks", Category: categoryAsk,
		Usage: "list this host's declared virtual IPs, jobs, templates and other tasks",
		Description: "Tasks are declared in " + tasks.DefaultDir + " and run by the unit heartbeat-tasks. The exit\n" +
			"code is 1 if a task is failing or a declaration could not be loaded. See docs/features/tasks.md.",
		Flags:  []cli.Flag{control(), formatFlag(formatTable, formatJSON, formatYAML)},
		Action: a.listTasks,
		Commands: []*cli.Command{
			{
				Name: "run", Usage: "run the declared tasks in the foreground until Ctrl-C or SIGTERM",
				Description: "SIGHUP reloads them. The tasks inherit the flags that select the agent.",
				Flags: []cli.Flag{
					&cli.StringFlag{Name: "dir", Value: tasks.DefaultDir, Usage: "`DIRECTORY` of the task files"}, control(),
					&cli.StringFlag{Name: "state-dir", Usage: "`DIRECTORY` in which hooks save their position",
						DefaultText: tasks.DefaultStateDir + ", or PATH.state with --control PATH"},
					&cli.DurationFlag{Name: "watchdog", Sources: cli.EnvVars("HEARTBEAT_TASKS_WATCHDOG"), DefaultText: "off",
						Usage: "ask systemd to restart the runner if it hangs for this `DURATION`, unless the unit sets WatchdogSec"},
				},
				Action: a.runTasks,
			},
			{
				Name: "reload", Usage: "read the task files again, and restart only the tasks that changed",
				Description: "If a declaration is invalid, nothing changes and the exit code is 2.",
				Flags:       []cli.Flag{control()},
				Action: func(ctx context.Context, c *cli.Command) error {
					return a.changeTasks(ctx, c, tasks.ReloadCommand, "")
				},
			},
			{
				Name: "restart", Usage: "restart one task and clear its failures", ArgsUsage: "NAME",
				Description: "A job is stopped if it is running, and waits for its next scheduled time.",
				Flags:       []cli.Flag{control()},
				Action: func(ctx context.Context, c *cli.Command) error {
					return a.changeTasks(ctx, c, tasks.RestartCommand, c.Args().First())
				},
			},
			{
				Name: "start", Usage: "run a job now on this host, and wait for its end", ArgsUsage: "NAME",
				Description: "The voters record the run, so a success clears a failed or overdue job. It waits for a run on\n" +
					"another host to end, and does not replace the next scheduled run. The exit code is 1 if the\n" +
					"job fails. Its output goes to the runner's log.",
				Flags:  []cli.Flag{control()},
				Action: a.startJob,
			},
			a.taskExecCmd(),
		},
	}
}

func (a *app) taskOptions(dir string) (*tasks.Options, error) {
	if runtime.GOOS == "windows" {
		return nil, usagef("tasks are not supported on Windows")
	}
	self, err := os.Executable()
	return &tasks.Options{Dir: dir, Self: self, Flags: a.flagTypes}, err
}

// flagTypes implements tasks.Flags.
func (a *app) flagTypes(path []string) map[string]tasks.FlagType {
	command := a.root.Command(path[0])
	for _, name := range path[1:] {
		command = command.Command(name)
	}
	types := map[string]tasks.FlagType{}
	for _, flag := range command.Flags {
		typ := tasks.FlagType("string")
		switch flag.(type) {
		case *cli.BoolFlag:
			typ = "bool"
		case *cli.IntFlag:
			typ = "int"
		case *cli.DurationFlag:
			typ = "duration"
		case *cli.StringSliceFlag:
			typ = "list"
		}
		types[flag.Names()[0]] = typ
	}
	return types
}

func (a *app) runTasks(ctx context.Context, c *cli.Command) error {
	if d := c.Duration("watchdog"); d != 0 && d < time.Second {
		return usagef("--watchdog must be 0 or at least 1s, not %v", d)
	}
	o, err := a.taskOptions(c.String("dir"))
	if err != nil {
		return err
	}
	api, err := newClient(c)
	if err != nil {
		return err
	}
	api.Close()
	o.StateDir = cmp.Or(c.String("state-dir"), tasks.StateDir(c.String(flagControl)))
	o.AgentFlags = func() (flags []string) {
		if c.IsSet(flagAddress) {
			flags = append(flags, "--"+flagAddress+"="+addresses(c)[0])
		}
		for _, name := range []string{flagTokenFile, flagTLSCA, flagTLSCert, flagTLSKey} {
			if path := c.String(name); path != "" {
				flags = append(flags, "--"+name+"="+path)
			}
		}
		return flags
	}
	return tasks.Run(ctx, o, tasks.Daemon{
		Control: c.String(flagControl), Stderr: a.stderr, Watchdog: c.Duration("watchdog"),
		Agent: func() (*httpapi.Client, error) { return newClient(c) },
	})
}

func (a *app) listTasks(ctx context.Context, c *cli.Command) error {
	var list tasks.Listing
	if err := callControl(ctx, c, tasks.ListCommand, "", &list, startRunner(c)); err != nil {
		return err
	}
	var err error
	switch format := c.String("format"); {
	case format != formatTable:
		err = a.document(format, list)
	case len(list.Tasks) > 0:
		err = a.print(a.taskTable(list.Tasks))
	case len(list.Problems) == 0:
		a.note("no tasks are declared; see docs/features/tasks.md")
	}
	var problems []error
	if len(list.Problems) > 0 {
		problems = append(problems, errors.New("these declarations were not loaded; fix them, then run heartbeat tasks reload:\n"+
			strings.Join(list.Problems, "\n")))
	}
	if failing := list.Failing(); len(failing) > 0 {
		log := "the runner's log"
		if isUnitRunner(c) {
			log = "journalctl -u heartbeat-tasks"
		}
		problems = append(problems, errors.New("failing tasks: "+strings.Join(failing, ", ")+"; their output is in "+log))
	}
	return errors.Join(append(problems, err)...)
}

func (a *app) taskTable(list []tasks.Status) string {
	t := newTable(a.stdout, "TASK", "KIND", "USER", "STATE", "STARTED", "RESTARTS", "DETAIL")
	for _, s := range list {
		started, detail := ago(a.now(), s.Started), s.Problem
		if detail == "" && !s.NextRun.IsZero() {
			detail = "next run " + s.NextRun.Format(time.RFC3339)
		}
		t.add(plain(clean(s.Name)), plain(clean(s.Kind)), plain(clean(s.User)), plain(clean(s.State)), plain(started),
			plain(strconv.Itoa(s.Restarts)), plain(clean(detail)))
	}
	return t.String()
}

func (a *app) startJob(ctx context.Context, c *cli.Command) error {
	name := c.Args().First()
	var result tasks.RunResult
	if err := callControl(ctx, c, tasks.StartCommand, name, &result, startRunner(c)); err != nil {
		return err
	}
	if result.Error != "" {
		return errors.New("job " + clean(name) + " failed: " + clean(result.Error))
	}
	return a.print("job " + clean(name) + " succeeded\n")
}

func (a *app) changeTasks(ctx context.Context, c *cli.Command, command, name string) error {
	var changes tasks.Changes
	if err := callControl(ctx, c, command, name, &changes, startRunner(c)); err != nil {
		return err
	}
	text := changeLine("stopped", changes.Stopped) + changeLine("restarted", changes.Restarted) +
		changeLine("started", changes.Started) + changeLine("changed after the current run", changes.Deferred)
	return a.print(cmp.Or(text, "no task has changed\n"))
}
