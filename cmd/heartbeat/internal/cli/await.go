package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/gossip/httpapi"
)

// flagAgentWithin is a flag of verbs that run as services beside the agent: when the machine boots they may start first.
const flagAgentWithin = "agent-within"

const (
	// agentWithin is how long such a verb waits unless it is told otherwise: longer than a boot takes, and short enough for a wrong address to show.
	agentWithin = time.Minute
	// askForAgent is the pause between two attempts.
	askForAgent = 200 * time.Millisecond
)

func agentWithinFlag() cli.Flag {
	return &cli.DurationFlag{Name: flagAgentWithin, Value: agentWithin, Usage: "wait up to this `DURATION` for the agent to start, then exit with code 3",
		Action: func(_ context.Context, _ *cli.Command, d time.Duration) error {
			if d < 0 {
				return usagef("invalid --%s %v: it must not be negative", flagAgentWithin, d)
			}
			return nil
		}}
}

// awaitAgent returns nil once something answers at the agent's address, whatever it says. It notes once that it waits, and returns why nobody answers when the time is over.
func (a *app) awaitAgent(ctx context.Context, api *httpapi.Client, within time.Duration) error {
	if within == 0 {
		return nil // the verb's own question fails
	}
	asking, cancel := context.WithTimeoutCause(ctx, within, fmt.Errorf("the agent is %w at %s: no response within %v", httpapi.ErrNotReachable, api.Address(), within))
	defer cancel()
	for told := false; ; told = true {
		problem := api.Health(asking)
		away := absence(ctx, api, problem)
		if away == nil {
			return nil
		}
		if !told {
			a.note("%s: waiting up to %v for one", clean(away.err.Error()), within)
		}
		if !wait.For(asking, askForAgent) {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return away
		}
	}
}

// absence explains an error that means that nothing responds at the agent's address. It returns nil for any other.
func absence(ctx context.Context, api *httpapi.Client, err error) *failure {
	var away *failure
	if !errors.As(explain(ctx, api, err), &away) || away.code != exitUnreachable || isNoAPI(err) {
		return nil
	}
	return away
}
