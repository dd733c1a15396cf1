// Package cli implements the heartbeat command: it parses the command line, runs one command and prints the result.
// Commands reach a running agent through its HTTP API (package httpapi). The package has no state of its own and never
// exits the process.
package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/daemonlog"
)

// categoryAsk marks the commands that call an agent's API, and so take the connection flags.
const categoryAsk = "client"

// app is one invocation of heartbeat.
type app struct {
	stdin  io.Reader
	stdout *terminal
	stderr io.Writer
	now    func() time.Time
	root   *cli.Command
	task   taskMode
}

// Run carries out the command line args (the program's name first) and returns
// the exit code. It ends early when ctx is cancelled, which stands for the
// user's Ctrl-C. Stdout and stderr are only written to by this call's own
// goroutine, apart from the agent's log.
func Run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	// A closed pipe is an error of the write, and each verb ends as it should:
	// reports are still written, and agents of the demo are not left behind.
	daemonlog.SurviveBrokenPipes()
	a := newApp(stdin, stdout, stderr)
	return finish(ctx, stderr, a.run(ctx, args[min(1, len(args)):]))
}

func newApp(stdin io.Reader, stdout, stderr io.Writer) *app {
	a := &app{stdin: stdin, stdout: newTerminal(stdout), stderr: stderr, now: time.Now}
	a.root = &cli.Command{
		Name:     "heartbeat",
		Usage:    "gossip membership, failure detection and partition simulation",
		Flags:    globalFlags(),
		Commands: a.commands(),
	}
	return a
}

func (a *app) run(ctx context.Context, args []string) error {
	inv, err := a.parse(a.withoutServiceDefaults(args))
	if errors.Is(err, errNoSubcommand) {
		return usagef("%w\n\n%s", err, strings.TrimSpace(a.commandHelp(inv.path)))
	}
	if err != nil {
		return err
	}
	if inv.help || len(inv.path) == 0 {
		return a.showHelp(inv.path)
	}
	return a.execute(ctx, branch(a.root, inv.path), inv.normalised())
}

// branch copies c with only the subcommands in path. The library prepares every command that it is given, which would
// raise an agent's memory use.
func branch(c *cli.Command, path []*cli.Command) *cli.Command {
	pruned := *c
	pruned.Commands = nil
	if len(path) > 0 {
		pruned.Commands = []*cli.Command{branch(path[0], path[1:])}
	}
	return &pruned
}

// execute has the library run a normalized command line. root must have the global flags.
func (a *app) execute(ctx context.Context, root *cli.Command, words []string) error {
	root.HideHelp = true // help.go renders it, so that it also covers topics and options of both kinds
	root.ErrWriter = a.stderr
	root.ExitErrHandler = func(context.Context, *cli.Command, error) {} // finish decides; the library would exit
	root.OnUsageError = func(_ context.Context, _ *cli.Command, err error, _ bool) error { return usagef("%w", err) }
	root.Before = a.applyGlobals
	configureLists(root)
	return root.Run(withoutCommand{ctx}, words)
}

func (a *app) applyGlobals(ctx context.Context, root *cli.Command) (context.Context, error) {
	a.stdout.colour = a.stdout.colour && !root.Bool(flagNoColor)
	// The library ignores an empty variable. HEARTBEAT_ADDRESS="$UNSET" must not select the local agent.
	if _, found := os.LookupEnv(addressEnv); found && !root.IsSet(flagAddress) {
		return ctx, root.Set(flagAddress, "")
	}
	return ctx, nil
}

// configureLists makes each use of a repeatable flag one value, without surrounding spaces, in c and its subcommands.
func configureLists(c *cli.Command) {
	c.DisableSliceFlagSeparator = true // the value of a tag may hold a comma
	for _, f := range c.Flags {
		if list, ok := f.(*cli.StringSliceFlag); ok {
			list.Config.TrimSpace = true
		}
	}
	for _, sub := range c.Commands {
		configureLists(sub)
	}
}

// withoutCommand hides the running command, which the library stores in its context. Otherwise a command line that
// `tasks exec` or completion runs would become a subcommand of theirs, and would see their flags.
type withoutCommand struct{ context.Context }

func (c withoutCommand) Value(key any) any {
	value := c.Context.Value(key)
	if _, isCommand := value.(*cli.Command); isCommand {
		return nil
	}
	return value
}
