package cli

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
)

func (a *app) inviteCmd() *cli.Command {
	return &cli.Command{
		Name: "invite", Category: categoryAsk,
		Usage: "print the command with which another host joins this cluster",
		Description: "The command has a code, with which that host fetches the cluster's key from this agent's gossip\n" +
			"port. The code is not the key, and is worthless once it is spent or has expired. It also ends when\n" +
			"this agent stops. An agent that already runs on that host takes it with `heartbeat join`.",
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "uses", Value: 1, Usage: "admit up to `N` hosts"},
			&cli.DurationFlag{Name: "for", Value: httpapi.DefaultInvitationLife, Usage: "`DURATION` until the code expires, at most 30d"},
			formatFlag(formatTable, formatJSON, formatYAML),
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if err := gossip.CheckInvitation(c.Int("uses"), c.Duration("for")); err != nil {
				return usagef("%w", err)
			}
			return a.ask(a.invite)(ctx, c)
		},
	}
}

func (a *app) invite(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
	inv, err := api.Invite(ctx, httpapi.InviteRequest{Uses: c.Int("uses"), ForMS: c.Duration("for").Milliseconds()})
	if err != nil {
		return err
	}
	info, err := api.Info(ctx)
	if err != nil {
		return err
	}
	verb := "agent"
	if info.DataDir == config.UnitDataDir { // the other host will have the package too
		verb = "init"
	}
	command := fmt.Sprintf("heartbeat %s --join %s --invite %s", verb, words.ShellQuote(clean(inv.Address)),
		words.ShellQuote(clean(inv.Code)))
	return a.show(c.String("format"), struct {
		Command string `json:"command"`
		*httpapi.Invitation
	}{command, inv}, command+"\n")
}

func inviteFlag() cli.Flag {
	return &cli.StringFlag{Name: "invite",
		Usage: "`CODE` of an invitation, to fetch the cluster's key from the seed (or $" + config.InvitationVariable + ")"}
}

// inviteText returns the value of --invite. An unset shell variable must not pass for no invitation.
func inviteText(c *cli.Command) (string, error) {
	if c.IsSet("invite") && strings.TrimSpace(c.String("invite")) == "" {
		return "", usagef("--invite needs the code that `heartbeat invite` printed")
	}
	return c.String("invite"), nil
}

// inviteCode returns the code of the flag or the variable, or nil.
func inviteCode(c *cli.Command) (*gossip.InvitationCode, error) {
	text, err := inviteText(c)
	if err != nil {
		return nil, err
	}
	code, err := config.Sources{Invitation: text, Env: os.Environ()}.Code()
	if err != nil {
		return nil, usagef("%w", err)
	}
	return code, nil
}
