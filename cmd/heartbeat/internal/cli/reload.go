package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/agent"
	"heartbeat/gossip/httpapi"
)

func (a *app) reloadCmd() *cli.Command {
	return &cli.Command{
		Name: "reload", Category: categoryAsk,
		Usage: "reload the agent's configuration, and list what needs a restart",
		Description: "Like SIGHUP, it reads the configuration, service, token and certificate files again.\n" +
			"An invalid configuration changes nothing, and the exit code is then 2.",
		Flags: []cli.Flag{&cli.StringFlag{Name: flagControl, Usage: "use the agent's control socket at `PATH` instead of the API, as its systemd unit does"}},
		Action: func(ctx context.Context, c *cli.Command) error {
			if c.IsSet(flagControl) {
				var answer httpapi.ReloadAnswer
				if err := callControl(ctx, c, agent.ReloadCommand, "", &answer, "restart the agent"); err != nil {
					return err
				}
				return a.print(reloadText(&answer))
			}
			return a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
				answer, err := api.Reload(ctx)
				if err != nil {
					return err
				}
				return a.print(reloadText(answer))
			})(ctx, c)
		},
	}
}

func reloadText(r *httpapi.ReloadAnswer) string {
	text := changeLine("reloaded", r.TakenOver) + changeLine("needs a restart", r.NeedARestart)
	for _, warning := range r.Warnings {
		text += "warning: " + clean(warning) + "\n"
	}
	return cmp.Or(text, "nothing has changed\n")
}

// changeLine is empty without names.
func changeLine(title string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	return title + ": " + clean(strings.Join(names, ", ")) + "\n"
}
