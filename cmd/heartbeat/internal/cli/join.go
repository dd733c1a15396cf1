package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/urfave/cli/v3"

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
		Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
			seeds := seedList(c.Args().Slice())
			for _, seed := range seeds {
				if note := config.SeedNote(seed); note != "" {
					a.note("%s", note)
				}
			}
			answer, err := api.Join(ctx, seeds)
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

// seedList also accepts seeds that are separated by commas, and a port alone for an agent on the same host.
func seedList(args []string) (seeds []string) {
	for _, arg := range args {
		if strings.HasPrefix(arg, "file:") { // a path may have a comma
			seeds = append(seeds, arg)
			continue
		}
		for seed := range strings.SplitSeq(arg, ",") {
			seeds = append(seeds, withLoopback(seed))
		}
	}
	return seeds
}
