package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/childproc"
	"heartbeat/cmd/heartbeat/internal/base/daemonlog"
	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/inject/sidecar"
)

// The environment of the gate, which the agent behind it does not get.
const (
	faultEnvPrefix    = "HEARTBEAT_FAULT_"
	faultAddressEnv   = faultEnvPrefix + "ADDRESS"
	faultTokenFileEnv = faultEnvPrefix + "TOKEN_FILE"
	faultParentEnv    = faultEnvPrefix + "PARENT" // set for its children by a gate that stays: its process id
)

// faultAgentFlags say where the fault agent is.
func faultAgentFlags(address, token string) []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "address", Value: sidecar.DefaultAddress, Sources: cli.EnvVars(faultAddressEnv), Usage: address},
		&cli.StringFlag{Name: "token-file", Sources: cli.EnvVars(faultTokenFileEnv), Usage: token},
	}
}

func (a *app) faultGateCommand() *cli.Command {
	return &cli.Command{
		Name: "gate", Usage: "wait for the fault agent's permission, then run a command",
		ArgsUsage: "COMMAND [ARG...]",
		Description: "Use it in a container whose agent is killed and restarted by a sidecar (see\n" +
			"`heartbeat fault-agent`), as in `heartbeat fault gate -- heartbeat agent`. The\n" +
			"command replaces this process and keeps its PID. It does not inherit the\n" +
			"HEARTBEAT_FAULT_* variables, and receives any settings that were sent to the fault\n" +
			"agent.\n" +
			"\n" +
			"With --again, this process runs the gate and the command as a child process. It\n" +
			"starts a new child after SIGKILL or exit code 0, and exits on any other status. This\n" +
			"avoids the growing restart delay that container runtimes apply to containers that\n" +
			"ran for less than ten seconds. It forwards SIGTERM, Ctrl-C (as SIGTERM) and SIGHUP,\n" +
			"and gives the command no standard input.",
		Flags: append(faultAgentFlags(
			"`ADDRESS` of the fault agent: host:port or unix:/path, in this network namespace",
			"`FILE` with the fault agent's token"),
			&cli.BoolFlag{Name: "again", Usage: "run the gate and command as a child process, and restart it after SIGKILL or exit code 0"}),
		Action: a.faultGate,
	}
}

func (a *app) faultGate(ctx context.Context, c *cli.Command) error {
	daemonlog.SurviveBrokenPipes()
	if !c.Bool("again") {
		return a.passGate(ctx, c)
	}
	exe, err := os.Executable()
	if err != nil {
		return fmt.Errorf("cannot find the heartbeat executable to run the gate: %w", err)
	}
	args := append([]string{os.Args[0], "fault", "gate", "--address", c.String("address"), "--token-file", c.String("token-file"), "--"}, c.Args().Slice()...)
	return a.passAgain(ctx, exe, args)
}

// againPause keeps a command that is killed at once, again and again, from taking the whole machine.
const againPause = 100 * time.Millisecond

// passAgain runs the gate as a child until ctx ends or a child ends badly.
func (a *app) passAgain(ctx context.Context, exe string, args []string) error {
	runtime.LockOSThread() // see childproc.Attr
	defer runtime.UnlockOSThread()
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	defer signal.Stop(reload)
	for {
		child := &exec.Cmd{Path: exe, Args: args, Env: append(os.Environ(), faultParentEnv+"="+strconv.Itoa(os.Getpid())),
			Stdout: a.stdout.Writer, Stderr: a.stderr, SysProcAttr: childproc.Attr()} // files, for Wait also waits for the end of pipes
		if err := child.Start(); err != nil {
			return fmt.Errorf("cannot run the gate: %w", err)
		}
		ended := make(chan struct{})
		go passOn(ctx.Done(), reload, child.Process, ended)
		err := child.Wait()
		close(ended)
		var exit *exec.ExitError
		switch {
		case ctx.Err() != nil && err == nil:
			return nil
		case errors.As(err, &exit) && ctx.Err() == nil && exit.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL:
		case errors.As(err, &exit):
			return &failure{code: max(exit.ExitCode(), exitFailed), err: fmt.Errorf("the gated command exited: %w", err)}
		case err != nil:
			return fmt.Errorf("cannot wait for the gated command: %w", err)
		}
		if !wait.For(ctx, againPause) {
			return nil
		}
	}
}

// passOn passes on to a child what this process is told, until the child has ended.
func passOn(stop <-chan struct{}, reload <-chan os.Signal, child *os.Process, ended <-chan struct{}) {
	for {
		select {
		case <-stop:
			stop = nil
			_ = child.Signal(syscall.SIGTERM) // it may have ended, here and below
		case <-reload:
			_ = child.Signal(syscall.SIGHUP)
		case <-ended:
			return
		}
	}
}

func (a *app) passGate(ctx context.Context, c *cli.Command) error {
	command := c.Args().Slice()
	path, err := exec.LookPath(command[0])
	if err != nil {
		return usagef("cannot run the gated command: %w", err)
	}
	cfg := sidecar.Config{Address: c.String("address")}
	if file := c.String("token-file"); file != "" {
		if cfg.Token, err = readSecret(file); err != nil {
			return usagef("cannot read the fault agent's token: %w", err)
		}
	}
	client, err := sidecar.NewClient(cfg)
	if err != nil {
		return usagef("%w", err)
	}
	defer client.Close()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // for the command, which does not run yet; exec forgets it
	settings, err := client.Pass(ctx, func(reason error) {
		fmt.Fprintf(a.stderr, "heartbeat: waiting at the gate: %s\n", clean(reason.Error()))
	})
	if err != nil {
		return explainGate(err)
	}
	if parent, err := strconv.Atoi(os.Getenv(faultParentEnv)); err == nil {
		runtime.LockOSThread()
		if err := childproc.Keep(parent); err != nil {
			return err
		}
	}
	err = syscall.Exec(path, command, behindGate(os.Environ(), settings))
	return fmt.Errorf("cannot run the gated command %s: %w", path, err)
}

// behindGate is the environment of the command behind the gate.
func behindGate(env []string, settings map[string]string) []string {
	env = slices.DeleteFunc(slices.Clone(env), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		_, set := settings[name]
		return set || strings.HasPrefix(name, faultEnvPrefix)
	})
	for name, value := range settings {
		env = append(env, name+"="+value)
	}
	slices.Sort(env)
	return env
}

func explainGate(err error) error {
	var refused *httpapi.APIError
	switch {
	case errors.Is(err, httpapi.ErrNotAuthorised) && errors.As(err, &refused) && refused.Type == httpapi.ProblemUnauthorised:
		return &failure{code: exitUnauthorised, err: err, hint: "pass the fault agent's token with --token-file FILE or " + faultTokenFileEnv}
	case errors.Is(err, httpapi.ErrNotAuthorised) && errors.As(err, &refused):
		return &failure{code: exitUnauthorised, err: err, hint: refused.Hint}
	case errors.As(err, &refused):
		return &failure{code: exitFailed, err: err, hint: refused.Hint}
	}
	return err
}
