// Package netns runs scenarios on real agents, each in its own network namespace on this host. It needs Linux and the
// rights to make namespaces.
//
// Nothing of it has a name on the machine. The namespaces are held by this
// process's descriptors and by the agents alone, and the agents die with this
// process, so that nothing is left behind however it ends. Only a directory
// with the agents' sockets may outlive a SIGKILL; the next run removes it.
package netns

import (
	"context"
	"fmt"
	"io"
	"maps"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/simulator/engine"
	"heartbeat/simulator/scenario"
)

// Engine plays scenarios on agents in network namespaces. It may play several
// at the same time.
type Engine struct {
	// Program is the heartbeat binary that the agents run.
	Program string
	// Log is told of leftovers that were removed.
	Log zerolog.Logger
	// Dir is where the directory with the agents' sockets is made; empty means
	// os.TempDir.
	Dir string
	// Narration, if not nil, gets a line for each fault, suspicion, verdict and recovery as it happens.
	Narration io.Writer
}

var _ engine.Engine = (*Engine)(nil)

// Name implements engine.Engine.
func (*Engine) Name() string { return "netns" }

// RealTime implements engine.Engine.
func (*Engine) RealTime() bool { return true }

// Play implements engine.Engine. Whatever the error, no process, namespace or file
// is left, unless the error says so.
func (e *Engine) Play(ctx context.Context, sc *scenario.Scenario, seed uint64, rec engine.Recorder, passed func(time.Duration)) (engine.Measures, error) {
	h, err := e.play(ctx, sc, seed, passed)
	if err != nil {
		return engine.Measures{}, err
	}
	return h.Replay(rec)
}

// MaxNodes is the largest cluster. An agent takes about 10 MB, and each knows
// the hardware address of each other.
const MaxNodes = 200

func checkSize(sc *scenario.Scenario) error {
	if sc.Cluster.Nodes > MaxNodes {
		return fmt.Errorf("the scenario %s has %d nodes, but the netns engine supports at most %d: use the virtual engine", sc.Name, sc.Cluster.Nodes, MaxNodes)
	}
	return nil
}

// variable is the name of the environment variable that gives an agent a
// setting.
func variable(key string) string {
	return "HEARTBEAT_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
}

// environment is what all agents of a scenario are given: its settings, and
// bounds that let many agents share a machine. It holds nothing of this
// process's own environment, which may be meant for another agent.
func environment(sc *scenario.Scenario) []string {
	settings := map[string]string{
		"profile":      string(sc.Cluster.Profile),
		"journal.size": "16384", // what a node accuses others of is read from there
		"log.level":    "warn",
		"log.format":   "console",
		"data_dir":     "none", // a scenario's restart is that of a new process, which joins through its seeds
		"services.dir": "",     // those of this machine do not run in the namespaces
	}
	maps.Copy(settings, sc.Cluster.AgentSettings())
	env := []string{"GOMAXPROCS=1", "GOMEMLIMIT=64MiB"}
	for key, value := range settings {
		env = append(env, variable(key)+"="+value)
	}
	return env
}
