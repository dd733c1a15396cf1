package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"heartbeat/cmd/heartbeat/internal/account"
	"heartbeat/cmd/heartbeat/internal/agent"
	"heartbeat/cmd/heartbeat/internal/config"
)

// The packaged agent's user and configuration directory.
const (
	agentUser       = "heartbeat"
	systemConfigDir = "/etc/heartbeat"
)

func (a *app) configCheckVerb() *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "validate a configuration and the files that it names, without starting an agent", ArgsUsage: "FILE",
		Description: "Runs the agent's own validation of the settings, keyring, tokens, certificates and service\n" +
			"definitions. It binds no port, so it can run beside the agent. HEARTBEAT_* variables are\n" +
			"ignored.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "user", Usage: "read the agent's files as this `USER`",
				DefaultText: agentUser + " if root checks a file in " + systemConfigDir},
		},
		Action: a.checkConfig,
	}
}

func (a *app) checkConfig(c *cli.Context) error {
	file := c.Args().First()
	dir, _ := filepath.Abs(filepath.Dir(file)) // on error, it is not the system's directory
	user := account.Self()
	if c.IsSet("user") {
		var err error
		if user, err = account.Lookup(c.String("user")); err != nil {
			return usagef("--user: %w", err)
		}
	} else if dir == systemConfigDir && os.Geteuid() == 0 {
		if packaged, err := account.Lookup(agentUser); err == nil {
			user = packaged
		}
	}
	if os.Geteuid() >= 0 && !user.IsSelf() { // Windows has no user IDs
		if err := a.checkAgentAs(c.Context, user, file); err != nil {
			return err
		}
	} else if err := a.checkAgent(file); err != nil {
		return badConfig(err)
	}
	return a.print(clean(file) + " is valid\n")
}

func (a *app) checkAgent(file string) error {
	settings, err := config.Resolve(config.Sources{File: file})
	if err != nil {
		return err
	}
	a.noteSettings(settings)
	files, err := agent.Check(settings)
	for _, note := range files.Notes {
		a.note("%s", clean(note.String()))
	}
	for _, name := range files.Ignored {
		a.note("%s is ignored: service files end in .yaml, .yml or .json", clean(name))
	}
	return err
}

// checkAgentAs runs the check in a child process, because root can read files that the agent cannot.
func (a *app) checkAgentAs(ctx context.Context, user account.Account, file string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, self, "config", "check", "--", file)
	cmd.Env, cmd.Stderr = append(os.Environ(), "HOME="+user.Home), a.stderr
	if err := user.Apply(cmd); err != nil {
		return usagef("--user: %w", err)
	}
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return status(exit.ExitCode())
	}
	if err != nil {
		return fmt.Errorf("cannot run the check as user %s: %w", user.Name, err)
	}
	return nil
}
