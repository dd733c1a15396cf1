//go:build unix

package cli

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"heartbeat/cmd/heartbeat/internal/daemonlog"
	"heartbeat/cmd/heartbeat/internal/floating"
	"heartbeat/cmd/heartbeat/internal/lead"
	"heartbeat/cmd/heartbeat/internal/lead/keeper"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

func (a *app) leadRun(c *cli.Context) error {
	o, err := leadOptions(c)
	if err != nil {
		return err
	}
	addresses, err := a.virtualIPs(o.Command)
	if err != nil {
		return err
	}
	for _, spec := range addresses {
		o.Interfaces, o.Childless = append(o.Interfaces, spec.Interface), true
	}
	slices.Sort(o.Interfaces)
	o.Interfaces = slices.Compact(o.Interfaces)
	return a.call(func(c *cli.Context, api *httpapi.Client) error {
		// A host that cannot do the work would otherwise take the lead and keep it while its command fails.
		for _, name := range o.Interfaces {
			if _, err := floating.Carrier(name); err != nil {
				return err
			}
		}
		if addresses != nil {
			if err := floating.Check(addresses); err != nil {
				return err
			}
		}
		if err := a.awaitAgent(c.Context, api, c.Duration(flagAgentWithin)); err != nil {
			return err
		}
		all, err := api.Leads(c.Context)
		if err != nil {
			return err
		}
		if len(all.Voters) == 0 {
			a.note("%s", a.noVoters(c, api))
		}
		log := daemonlog.New(a.stderr)
		defer log.Close()
		o.Agent, o.Node, o.Log = api, all.Node, log
		o.Stdin, o.Stdout, o.Stderr = inherited(a.stdin), inherited(a.stdout.Writer), inherited(a.stderr)
		if o.Stdin != nil && term.IsTerminal(int(o.Stdin.Fd())) {
			o.Stdin = nil // the command is a group of its own, which the terminal would stop when it reads
		}
		outcome := lead.Run(c.Context, o)
		switch {
		case errors.Is(outcome.Err, context.Canceled):
			return c.Context.Err()
		case outcome.Err != nil:
			return outcome.Err
		case outcome.Code != exitOK:
			return status(outcome.Code)
		}
		return nil
	})(c)
}

func leadOptions(c *cli.Context) (lead.Options, error) {
	command := c.Args().Tail()
	o := lead.Options{
		Command: command,
		Env:     []string{"HEARTBEAT_ADDRESS=" + strings.Join(addresses(c), ",")},
		Service: c.String("service"), Interfaces: c.StringSlice("track-interface"),
		OnGain: c.String("on-gain"), OnLoss: c.String("on-loss"),
		Rules: lead.Rules{
			Name: c.Args().First(), Asked: gossip.Clock(), Wait: c.Duration("wait"), Apart: c.String("apart"),
			Program: command[0], Fence: c.String("fence"), Standby: c.String("standby"),
			Grace: c.Duration("grace"), Keep: c.Duration("keep"), Tries: c.Int("tries"),
		},
	}
	if _, err := exec.LookPath(command[0]); err != nil {
		return o, usagef("the command cannot be run: %w", err)
	}
	if file := c.String(flagTokenFile); file != "" {
		o.Env = append(o.Env, "HEARTBEAT_TOKEN_FILE="+file)
	}
	for name, d := range map[string]time.Duration{"wait": o.Wait, "grace": o.Grace, "keep": o.Keep} {
		if d < 0 || c.IsSet(name) && d == 0 && name == "keep" {
			return o, usagef("--%s must be positive, not %v", name, d)
		}
	}
	if o.Tries < 0 {
		return o, usagef("--tries must be positive, not %d", o.Tries)
	}
	return o, nil
}

// virtualIPs returns the addresses of a command that is `heartbeat address`, and nil for any other.
func (a *app) virtualIPs(command []string) ([]floating.Spec, error) {
	if !isHeartbeat(command[0]) || !slices.Contains(command[1:], "address") {
		return nil, nil
	}
	inv, err := a.parse(command[1:])
	if err != nil || inv.help || inv.name() != "heartbeat address" {
		return nil, err
	}
	var interfaces []string
	for i, word := range inv.flags { // parse has spelled them "--dev", "NAME" or "--dev=NAME"
		if name, found := strings.CutPrefix(word, "--dev="); found || i > 0 && inv.flags[i-1] == "--dev" {
			interfaces = append(interfaces, name)
		}
	}
	specs, err := floating.Parse(inv.args, interfaces)
	if err != nil {
		return nil, usagef("%w", err)
	}
	return specs, nil
}

func isHeartbeat(program string) bool {
	path, _ := exec.LookPath(program)
	self, _ := os.Executable()
	a, _ := os.Stat(path)
	b, _ := os.Stat(self)
	return filepath.Base(program) == "heartbeat" || os.SameFile(a, b)
}

// inherited is the file behind a stream of this process, which a program gets as its own; nil when it is none.
func inherited(stream any) *os.File {
	f, _ := stream.(*os.File)
	return f
}

func (a *app) leadKeepVerb() *cli.Command {
	return &cli.Command{
		Name: keeper.Verb, Hidden: true, ArgsUsage: "COMMAND...", Usage: "run a command for `heartbeat lead run`",
		Action: func(c *cli.Context) error { return keeper.Main(c.Args().Slice()) },
	}
}
