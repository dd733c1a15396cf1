package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine/live"
	"heartbeat/simulator/inject/kernelfault"
	"heartbeat/simulator/inject/sidecar"
	"heartbeat/simulator/internal/wait"
)

var _ live.Cluster = (*cluster)(nil)

// answerPatience is how long an agent that was started may take until its API
// answers.
const answerPatience = 30 * time.Second

// cluster is the nodes of one run.
type cluster struct {
	settings map[string]string
	members  []*member
}

// member is a node with its agent's newest process.
type member struct {
	*node
	pid atomic.Int64 // in its container; 0 before the first
}

// Start implements live.Cluster.
func (c *cluster) Start(ctx context.Context, i int, seeds []int) (time.Time, error) {
	m := c.members[i]
	env := maps.Clone(c.settings)
	addresses := make([]string, len(seeds))
	for k, seed := range seeds {
		addresses[k] = c.Address(seed).String()
	}
	env[variable("cluster.seeds")] = strings.Join(addresses, ",")
	at, err := complete(ctx, func(ctx context.Context) (time.Time, error) { return m.sidecar.Start(ctx, env) })
	if err != nil {
		return at, err
	}
	// The container comes back after each end of the agent. It shall wait then,
	// also when the agent leaves or crashes, which nobody announces.
	if _, err := complete(ctx, m.sidecar.Hold); err != nil {
		return at, err
	}
	agent, err := m.sidecar.Agent(ctx)
	if err != nil {
		return at, err
	}
	m.pid.Store(int64(agent.PID))
	return at, m.answer(ctx, agent, answerPatience)
}

// complete waits for the end of a change even when ctx ends meanwhile: one that was given up may still arrive, after what tidies up behind the run.
func complete(ctx context.Context, change func(context.Context) (time.Time, error)) (time.Time, error) {
	if ctx.Err() != nil {
		return time.Time{}, context.Cause(ctx)
	}
	return change(context.WithoutCancel(ctx))
}

// answer waits until the agent's API answers.
func (m *member) answer(ctx context.Context, agent sidecar.Agent, patience time.Duration) error {
	advice := "see docker compose logs sim" + strings.TrimPrefix(m.name, "n")
	deadline := time.Now().Add(patience)
	for {
		if m.hasEnded(agent) {
			return errors.New("the agent exited immediately: " + advice)
		}
		_, err := m.api.Info(ctx)
		if err == nil || !passing(err) {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the agent's API did not respond within %v: %w; %s", patience, err, advice)
		}
		if err := wait.Sleep(ctx, retry); err != nil {
			return err
		}
		if agent, err = m.sidecar.Agent(ctx); err != nil {
			return err
		}
	}
}

// hasEnded tells whether the newest process is gone.
func (m *member) hasEnded(now sidecar.Agent) bool {
	pid := m.pid.Load()
	return pid == 0 || int64(now.PID) != pid || now.State == sidecar.Held
}

// Kill implements live.Cluster.
func (c *cluster) Kill(ctx context.Context, i int) (time.Time, error) {
	return complete(ctx, c.members[i].sidecar.Kill)
}

// Ended implements live.Cluster. How the agent ended is not known.
func (c *cluster) Ended(ctx context.Context, i int) (time.Time, error) {
	m := c.members[i]
	for {
		agent, err := m.sidecar.Agent(ctx)
		switch {
		case err != nil:
			return time.Time{}, err
		case m.hasEnded(agent) && agent.Ended != nil:
			return *agent.Ended, nil
		}
		if err := wait.Sleep(ctx, retry); err != nil {
			return time.Time{}, err
		}
	}
}

// Freeze implements live.Cluster.
func (c *cluster) Freeze(ctx context.Context, i int) (time.Time, error) {
	return complete(ctx, c.members[i].sidecar.Freeze)
}

// Thaw implements live.Cluster.
func (c *cluster) Thaw(ctx context.Context, i int) (time.Time, error) {
	return complete(ctx, c.members[i].sidecar.Thaw)
}

// Change implements live.Cluster.
func (c *cluster) Change(ctx context.Context, i int, put []kernelfault.Fault, drop []string) (time.Time, error) {
	return complete(ctx, func(ctx context.Context) (time.Time, error) { return c.members[i].sidecar.Change(ctx, put, drop) })
}

// Address implements live.Cluster.
func (c *cluster) Address(i int) netip.Addr { return c.members[i].address }

// API implements live.Cluster.
func (c *cluster) API(i int) *httpapi.Client { return c.members[i].api }

// Clock implements live.Cluster.
func (c *cluster) Clock(ctx context.Context, i int) (time.Time, error) {
	return c.members[i].sidecar.Clock(ctx)
}
