package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"heartbeat/cmd/heartbeat/internal/base/daemonlog"
	"heartbeat/cmd/heartbeat/internal/base/plaintext"
)

// The exit codes of heartbeat. They are part of its interface: scripts branch
// on them.
const (
	exitOK           = 0
	exitFailed       = 1
	exitUsage        = 2
	exitUnreachable  = 3
	exitUnauthorised = 4
	exitNoMember     = 5
	exitInconclusive = 6
	exitInterrupted  = 130 // 128 + SIGINT, as shells count
)

// exitCodesTopic is `heartbeat help exit-codes` and a section of docs/reference/cli.md.
const exitCodesTopic = `0    success, or a stream (events, monitor, members --watch, ui) was stopped
     with Ctrl-C
1    the operation failed, or a check did: "health" or "status" found a problem,
     "why --cluster" or "partitions" found different views, a service has no
     healthy instance, "lead held" ran on a node that is not the leader,
     "doctor" found a problem or could not run a check, "tune" had too little
     data, or a simulation did not meet its expectations
2    the command line, configuration or scenario is invalid and nothing was done,
     or this host cannot run the simulation or inject the fault
3    no agent responds at the address
4    the agent refused the request: the credentials are missing or wrong, or
     lack the required role
5    no such member, key or service, or no such node in a trace
6    a simulation on real agents is inconclusive: it missed expectations only
     in runs in which the machine paused an agent
130  interrupted with Ctrl-C before completion
`

// failure is an error that says how the process ends and what to do next.
type failure struct {
	code int
	err  error
	hint string // what to do next; "" when err says so already
	// command is a command line that works. It is not wrapped, so that it can be pasted.
	command string
}

func (f *failure) Error() string {
	if f.hint == "" {
		return f.err.Error()
	}
	return f.err.Error() + ": " + f.hint
}

func (f *failure) Unwrap() error { return f.err }

// status is an exit code that says all: that of a program which was run for the user, or an answer to a script.
type status int

func (s status) Error() string { return fmt.Sprintf("exit code %d", int(s)) }

// usagef reports a command line that cannot be carried out.
func usagef(format string, args ...any) error {
	return &failure{code: exitUsage, err: fmt.Errorf(format, args...)}
}

// finish turns what a verb returned into the exit code and, for a failure, one
// message on stderr.
func finish(ctx context.Context, stderr io.Writer, err error) int {
	say := func(message string) {
		text := newTerminal(stderr).wrap("heartbeat: " + plaintext.CleanLines(message) + "\n")
		fmt.Fprint(stderr, daemonlog.Error.Mark(stderr, text))
	}
	var f *failure
	var code status
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &code):
		return int(code)
	case isClosedPipe(err):
		// The reader (head, a pager) has all it wanted.
		return exitOK
	case errors.As(err, &f):
		say(f.Error())
		if f.command != "" {
			fmt.Fprint(stderr, daemonlog.Error.Mark(stderr, "Try this instead:\n  "+plaintext.Clean(f.command)+"\n"))
		}
		return f.code
	case errors.Is(err, context.Canceled) && ctx.Err() != nil:
		say("interrupted before completion")
		return exitInterrupted
	}
	say(err.Error())
	return exitFailed
}

func isClosedPipe(err error) bool {
	// Only our own output is meant: a connection that breaks while it is
	// written to reports EPIPE, too, but inside a *net.OpError.
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return errors.Is(path.Err, syscall.EPIPE)
	}
	return errors.Is(err, io.ErrClosedPipe)
}
