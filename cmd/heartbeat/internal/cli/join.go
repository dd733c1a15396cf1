package cli

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/wait"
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
			"gossip port, then 7946.\n\n" +
			"With --invite, an agent that reaches no member first replaces its key with that of the seed's\n" +
			"cluster, and keeps the former one beside it. This repairs a host that was rebuilt. An agent\n" +
			"with a voter's state refuses.",
		Flags: []cli.Flag{inviteFlag()},
		Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
			seeds := seedList(c.Args().Slice())
			for _, seed := range seeds {
				if note := config.SeedNote(seed); note != "" {
					a.note("%s", note)
				}
			}
			if err := redeem(ctx, c, api, seeds); err != nil {
				return err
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

// redeem returns once the agent runs with the key of the invitation, if there is one.
func redeem(ctx context.Context, c *cli.Command, api *httpapi.Client, seeds []string) error {
	code, err := inviteCode(c)
	if code == nil {
		return err
	}
	answer, err := api.Redeem(ctx, httpapi.RedeemRequest{Seeds: seeds, Code: code.Secret()})
	if err != nil || !answer.Restarts {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, restartTime)
	defer cancel()
	for wait.For(ctx, 50*time.Millisecond) {
		if now, err := api.Info(ctx); err == nil && now.Epoch != answer.Epoch {
			return nil
		}
	}
	return errors.New("the agent has saved the key, but has not started again under the cluster's name; " +
		"see its log, start it, and repeat this command")
}

// restartTime is an agent's 8 s for a stop, and ample time for its start.
const restartTime = 30 * time.Second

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
