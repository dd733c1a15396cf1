package cli

import (
	"errors"
	"strings"

	"github.com/urfave/cli/v2"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip/httpapi"
)

func (a *app) joinCmd() *cli.Command {
	return &cli.Command{
		Name: "join", Category: categoryAsk,
		Usage:     "join a cluster through seed addresses",
		ArgsUsage: "SEED...",
		Description: "A SEED is the gossip address of any member: host, host:port, [v6]:port, or srv:NAME for\n" +
			"DNS SRV records. One responding seed is enough. Without a port, the agent tries its own\n" +
			"gossip port, then 7946.",
		Action: a.ask(func(c *cli.Context, api *httpapi.Client) error {
			for _, seed := range c.Args().Slice() {
				if note := config.SeedNote(seed); note != "" {
					a.note("%s", note)
				}
			}
			answer, err := api.Join(c.Context, c.Args().Slice())
			if err != nil {
				return err
			}
			if len(answer.Failed) > 0 {
				a.note("some seeds could not be joined:%s", seedLines(answer.Failed))
			}
			if len(answer.Joined) == 0 {
				return &failure{code: exitFailed, err: errors.New("no other node was joined: " + clean(strings.Join(c.Args().Slice(), ", ")) + " is the agent's own node"),
					hint: "give the address of another member"}
			}
			return a.print("joined through " + clean(strings.Join(answer.Joined, ", ")) + "\n")
		}),
	}
}
