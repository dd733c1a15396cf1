// Package cli implements the heartbeat command: it parses the command line, runs one command and prints the result.
// Commands reach a running agent through its HTTP API (package httpapi). The package has no state of its own and never
// exits the process.
package cli

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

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
	root   *cli.App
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
	a.root = &cli.App{
		Name:            "heartbeat",
		Usage:           "gossip membership, failure detection and partition simulation",
		Flags:           globalFlags(),
		Commands:        a.commands(),
		Writer:          stdout,
		ErrWriter:       stderr,
		HideHelp:        true, // help.go renders it, so that it also covers topics and options of both kinds
		HideHelpCommand: true,
		HideVersion:     true,
		ExitErrHandler:  func(*cli.Context, error) {}, // finish decides; the library would end the process
		OnUsageError:    onUsageError,
		Before: func(c *cli.Context) error {
			a.stdout.colour = a.stdout.colour && !c.Bool(flagNoColor)
			return nil
		},

		DisableSliceFlagSeparator: true, // the value of a tag may hold a comma
	}
	applyDefaults(a.root.Commands)
	return a
}

func onUsageError(_ *cli.Context, err error, _ bool) error {
	return usagef("%w", err)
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
	return a.root.RunContext(ctx, inv.normalised())
}

// applyDefaults gives all commands and subcommands the root's handling of help and usage errors.
func applyDefaults(cmds []*cli.Command) {
	for _, c := range cmds {
		c.HideHelp = true
		c.OnUsageError = onUsageError
		applyDefaults(c.Subcommands)
	}
}
