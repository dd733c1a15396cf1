package cli

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/live/compose"
	"heartbeat/simulator/engine/live/netns"
	"heartbeat/simulator/engine/virtual"
)

// In the service the command that repeats a run is the host's, without what the
// service adds.
func TestCommandOfTheService(t *testing.T) {
	for _, c := range []struct{ nodes, args, command string }{
		{"a b c d e", "--engine compose --seeds 1 --out x halves", "docker compose run --rm simulate halves"},
		{"a b c d e", "--engine compose --seeds 1 --set nodes=3 --seeds 1-3 --set loss=1% halves",
			"docker compose run --rm simulate halves --seeds 1-3 --set nodes=3 --set loss=1%"},
		{"a b c d e", "--set nodes=5 --seeds 1 halves", "heartbeat simulate run halves --seeds 1 --set nodes=5"},
		{"", "--watch --speed 3 --seeds 1 halves", "heartbeat simulate run halves --seeds 1"},
		{"", "--engine compose --set nodes=5 halves", "heartbeat simulate run halves --set nodes=5 --engine compose"},
	} {
		t.Setenv(compose.NodesEnv, c.nodes)
		verb := newApp(nil, new(strings.Builder), new(strings.Builder)).simulateRunCmd()
		verb.Action = func(_ context.Context, cmd *cli.Command) error {
			if got := commandLine(cmd); got != c.command {
				t.Errorf("%s: %q, want %q", c.args, got, c.command)
			}
			return nil
		}
		app := &cli.Command{Commands: []*cli.Command{verb}}
		if err := app.Run(t.Context(), append([]string{"heartbeat", "run"}, strings.Fields(c.args)...)); err != nil {
			t.Error(err)
		}
	}
}

// Who starts a quarter of an hour learns it before.
func TestRealTimeIsSaidBefore(t *testing.T) {
	real, virtually := &netns.Engine{}, &virtual.Engine{}
	for _, c := range []struct {
		seeds   int
		engines []engine.Engine
		want    string
	}{
		{5, []engine.Engine{virtually}, ""},
		{5, []engine.Engine{real}, "running in real time, which takes slightly more than 15m50s for 5 runs; with --seeds 1 it takes 3m10s"},
		{1, []engine.Engine{real}, "running in real time, which takes slightly more than 3m10s"},
		{2, []engine.Engine{virtually, real}, "running in real time, which takes slightly more than 6m20s for 2 runs; with --seeds 1 it takes 3m10s"},
	} {
		if got := realTime(c.seeds, 190*time.Second, c.engines...); got != c.want {
			t.Errorf("%d seeds: %q, want %q", c.seeds, got, c.want)
		}
	}
}
