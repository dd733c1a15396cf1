package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"heartbeat/cmd/heartbeat/internal/base/childproc"
	"heartbeat/simulator/inject/containerfault"
)

const (
	// commandLimit is how long a partition lasts at most while a command runs, unless --for says otherwise.
	commandLimit = time.Hour
	// commandGrace is how long an interrupted command may take to exit, after each signal.
	commandGrace = 10 * time.Second
	// noSignal only tests whether a process exists.
	noSignal = syscall.Signal(0)
)

// partitionDuring runs a command while the partition is active, and heals it afterward. A command that succeeds
// although the partition has not held, or has met no packet, does not count as a success.
func (a *app) partitionDuring(ctx context.Context, c *cli.Command, host *containerfault.Host,
	p *containerfault.Partition, command []string) error {
	timed := c.IsSet("for")
	running, exited := context.WithCancel(ctx)
	result := make(chan error, 1)
	go func() {
		defer exited()
		result <- a.runCommand(ctx, command)
	}()
	broken := host.Watch(running, p, a.notePartition)
	if expired := !time.Now().Before(p.Ends); broken == nil && expired && !timed {
		broken = fmt.Errorf("the partition ended before the command, at its limit of %v: set a longer one with --for", commandLimit)
	}
	healing := a.heal(ctx, host, p, a.stderr)
	if broken != nil && running.Err() == nil {
		a.note("%s; the command is still running", clean(broken.Error()))
	}
	outcome := <-result
	problem := errors.Join(broken, healing)
	exit, failed := errors.AsType[*exec.ExitError](outcome)
	switch {
	case ctx.Err() != nil && problem == nil:
		return ctx.Err()
	case failed && problem == nil:
		return status(shellCode(exit))
	case failed:
		return &failure{code: shellCode(exit), err: problem}
	case outcome == nil && problem == nil && metNoPacket(p.Counts) && !c.Bool("allow-no-traffic"):
		return errors.New("the command succeeded, but no packet met the fault, so it has tested nothing: " +
			"name the groups that its traffic flows between, or pass --allow-no-traffic if it should send none")
	}
	return errors.Join(outcome, problem)
}

// runCommand runs a command with this process's input and output. It is stopped when ctx ends.
func (a *app) runCommand(ctx context.Context, command []string) error {
	cmd := childproc.Command(ctx, time.Second, command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = a.stdin, a.stdout.Writer, a.stderr
	send, interrupt := cmd.Signal, syscall.SIGINT
	if in, ok := a.stdin.(*os.File); ok && term.IsTerminal(int(in.Fd())) {
		// Only the foreground process group may read the terminal. Ctrl-C reaches all of it, and a second signal would
		// end the command's cleanup.
		cmd.SysProcAttr, interrupt = nil, noSignal
		send = func(s syscall.Signal) error { return cmd.Process.Signal(s) }
	}
	cmd.Cancel = func() error {
		// The cause of a signal's context has only a text.
		if strings.HasPrefix(context.Cause(ctx).Error(), os.Interrupt.String()) {
			signalAndWait(send, interrupt)
		}
		signalAndWait(send, syscall.SIGTERM)
		return nil
	}
	return cmd.Run(ctx)
}

// signalAndWait returns when no process is left to receive signals, or after commandGrace.
func signalAndWait(send func(syscall.Signal) error, s syscall.Signal) {
	deadline := time.Now().Add(commandGrace)
	for err := send(s); err == nil && time.Now().Before(deadline); err = send(noSignal) {
		time.Sleep(20 * time.Millisecond)
	}
}

// shellCode is the exit code that a shell reports.
func shellCode(exit *exec.ExitError) int {
	if s, ok := exit.Sys().(syscall.WaitStatus); ok && s.Signaled() {
		return 128 + int(s.Signal())
	}
	return exit.ExitCode()
}
