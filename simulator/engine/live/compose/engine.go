package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/live"
	"heartbeat/simulator/inject/kernelfault"
	"heartbeat/simulator/inject/sidecar"
	"heartbeat/simulator/internal/wait"
	"heartbeat/simulator/scenario"
)

const (
	// upPatience is how long containers may take to come up or to come back.
	upPatience = 90 * time.Second
	// hastyPatience is upPatience when the user waits for the end: less than the
	// stop_grace_period of the service simulate.
	hastyPatience = 25 * time.Second
	retry         = 50 * time.Millisecond
)

// Engine plays scenarios on a cluster of containers, one at a time. From the
// first Check or Play to Close it has the cluster for itself: other engines are
// refused with ErrTaken.
type Engine struct {
	cfg      Config
	holder   string
	declared []*node // the nodes of cfg, which hold the lease
	nodes    []*node // those, followed by the copies
	copies   *copies
	lease    lease
}

// node is one place for an agent.
type node struct {
	name    string
	address netip.Addr
	sidecar *sidecar.Client
	api     *httpapi.Client
}

// New checks the configuration; it does not connect yet.
func New(cfg Config) (*Engine, error) {
	if len(cfg.Nodes) < 2 || len(cfg.Nodes) > MaxNodes {
		return nil, fmt.Errorf("cannot run on a cluster of %d nodes: it must have 2 to %d", len(cfg.Nodes), MaxNodes)
	}
	e := &Engine{cfg: cfg, holder: newHolder()}
	for _, n := range cfg.Nodes {
		if err := e.add(n); err != nil {
			return nil, err
		}
	}
	e.declared = slices.Clip(e.nodes)
	return e, nil
}

func (e *Engine) add(n Node) error {
	name := scenario.NodeName(len(e.nodes))
	side, err := sidecar.NewClient(sidecar.Config{Address: n.Sidecar, Token: e.cfg.Token, Holder: e.holder})
	if err != nil {
		return fmt.Errorf("the fault agent of %s: %w", name, err)
	}
	api, err := httpapi.NewClient(httpapi.ClientConfig{Address: n.API, Token: e.cfg.Token})
	if err != nil {
		return fmt.Errorf("the agent of %s: %w", name, err)
	}
	e.nodes = append(e.nodes, &node{name: name, address: n.Gossip, sidecar: side, api: api})
	return nil
}

var _ engine.Engine = (*Engine)(nil)

// Name implements engine.Engine.
func (*Engine) Name() string { return "compose" }

// RealTime implements engine.Engine.
func (*Engine) RealTime() bool { return true }

// Play implements engine.Engine. Agents that the scenario has no use for do not run
// meanwhile. Afterwards all agents run with their own settings and no fault is in
// effect, unless the error says so.
func (e *Engine) Play(ctx context.Context, sc *scenario.Scenario, seed uint64, rec engine.Recorder, passed func(time.Duration)) (engine.Measures, error) {
	h, err := e.play(ctx, sc, seed, passed)
	if err != nil {
		return engine.Measures{}, err
	}
	return h.Replay(rec)
}

// Check says what the scenario asks for that this cluster does not have. It
// waits for containers that have just been started. A nil scenario asks for
// the cluster alone.
func (e *Engine) Check(sc *scenario.Scenario) error {
	var needs []kernelfault.Fault
	if sc != nil {
		if err := live.Check(sc); err != nil {
			return err
		}
		if _, err := e.settings(sc); err != nil {
			return err
		}
		plan, err := sc.Resolve(1)
		if err != nil {
			return err
		}
		needs = live.Needs(plan)
	}
	ctx, cancel := context.WithTimeout(context.Background(), upPatience)
	defer cancel()
	if err := e.take(ctx); err != nil {
		return err
	}
	return each(e.nodes, func(n *node) error {
		if err := n.await(ctx); err != nil {
			return err
		}
		return n.try(ctx, needs)
	})
}

// settings are what the agents' environment has in addition, or why this
// cluster cannot be as the scenario says.
func (e *Engine) settings(sc *scenario.Scenario) (map[string]string, error) {
	limit := len(e.declared)
	if e.cfg.Grow {
		limit = max(limit, maxGrown)
	}
	if n := sc.Cluster.Nodes; n > limit {
		return nil, fmt.Errorf("the scenario %s has %d nodes, but this cluster has %d at most: pass --set nodes=%d, or use the netns or virtual engine", sc.Name, n, limit, limit)
	}
	if sc.Cluster.Encryption {
		return nil, fmt.Errorf("the scenario %s requires encryption, but this cluster's agents have no key: pass --set encryption=false, or use the netns or virtual engine", sc.Name)
	}
	env := map[string]string{
		variable("profile"):      string(sc.Cluster.Profile),
		variable("journal.size"): "16384", // what a node accuses others of is read from there
	}
	settings := sc.Cluster.AgentSettings()
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if !sidecar.Settable(variable(key)) {
			return nil, fmt.Errorf("the scenario %s sets %s, which is fixed in this cluster: remove it, or use the netns or virtual engine", sc.Name, key)
		}
		env[variable(key)] = settings[key]
	}
	return env, sidecar.CheckSettings(env)
}

// variable is the name of the environment variable that gives an agent a
// setting.
func variable(key string) string {
	return "HEARTBEAT_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
}

// play plays one seed of the scenario, as live.Play says.
func (e *Engine) play(ctx context.Context, sc *scenario.Scenario, seed uint64, passed func(time.Duration)) (h *live.History, err error) {
	settings, err := e.settings(sc)
	if err != nil {
		return nil, err
	}
	plan, err := sc.Resolve(seed)
	if err != nil {
		return nil, err
	}
	if err := e.take(ctx); err != nil {
		return nil, err
	}
	if err := e.grow(ctx, len(plan.Nodes)); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, e.tidy(ctx)) }()
	if err := e.clear(ctx); err != nil {
		return nil, err
	}
	c := &cluster{settings: settings}
	for _, n := range e.nodes[:len(plan.Nodes)] {
		c.members = append(c.members, &member{node: n})
	}
	return live.Play(ctx, plan, sc, live.Narrated{Cluster: c, Out: e.cfg.Narration}, passed)
}

// clear ends all faults and all agents.
func (e *Engine) clear(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, upPatience)
	defer cancel()
	return each(e.nodes, func(n *node) error {
		if err := n.await(ctx); err != nil {
			return err
		}
		if _, err := n.sidecar.Clear(ctx); err != nil {
			return fmt.Errorf("remove the faults of %s: %w", n.name, err)
		}
		if _, err := complete(ctx, n.sidecar.Kill); err != nil {
			return fmt.Errorf("stop the agent of %s: %w", n.name, err)
		}
		return nil
	})
}

// tidy ends all faults and gives all agents a new life with their own settings,
// also after ctx has ended.
func (e *Engine) tidy(ctx context.Context) error {
	patience := upPatience
	if ctx.Err() != nil {
		patience = hastyPatience
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
	defer cancel()
	return each(e.nodes, func(n *node) error {
		if _, err := n.sidecar.Clear(ctx); err != nil {
			return fmt.Errorf("the faults of %s may stay active until they expire: %w", n.name, err)
		}
		_, err := n.sidecar.Kill(ctx)
		if err == nil {
			_, err = n.sidecar.Start(ctx, nil)
		}
		if err != nil {
			return fmt.Errorf("the agent of %s may not be running: %w", n.name, err)
		}
		return nil
	})
}

// each calls f for all nodes at the same time.
func each(nodes []*node, f func(*node) error) error {
	errs := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() { errs[i] = f(n) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// errStopped is what persist repeats for, beside what is passing.
var errStopped = errors.New("no agent is waiting at its gate: its container is not running")

// await waits until the fault agent answers and its agent has come to the gate.
func (n *node) await(ctx context.Context) error {
	return n.persist(ctx, func() error {
		agent, err := n.sidecar.Agent(ctx)
		if err == nil && agent.State == sidecar.Stopped {
			return errStopped
		}
		return err
	})
}

// persist asks the fault agent until it answers, or refuses for good.
func (n *node) persist(ctx context.Context, ask func() error) error {
	why := errors.New("it was not contacted")
	for ctx.Err() == nil {
		err := ask()
		switch {
		case err == nil:
			return nil
		case errors.Is(err, ErrTaken):
			return err
		case errors.Is(err, errStopped), passing(err):
			why = err
		case ctx.Err() == nil:
			return fmt.Errorf("the fault agent of %s: %w", n.name, err)
		}
		_ = wait.Sleep(ctx, retry)
	}
	return fmt.Errorf("%s did not start: %w", n.name, why)
}

// passing tells whether an error may go away by itself, once containers are up.
func passing(err error) bool {
	var refused *httpapi.APIError
	return errors.Is(err, httpapi.ErrNotReachable) || errors.As(err, &refused) && refused.Status == http.StatusServiceUnavailable
}

// nobody is an address that no node has (RFC 5737).
var nobody = netip.MustParseAddr("192.0.2.1")

// try puts faults into effect for packets that never come, and ends them.
func (n *node) try(ctx context.Context, needs []kernelfault.Fault) error {
	for _, f := range needs {
		f.Peers, f.TTL = []netip.Addr{nobody}, 10*time.Second
		_, err := n.sidecar.Change(ctx, []kernelfault.Fault{f}, nil)
		if err == nil {
			_, err = n.sidecar.Change(ctx, nil, []string{f.ID})
		}
		if err != nil {
			return fmt.Errorf("the fault agent of %s does not support a fault in this scenario: %w", n.name, err)
		}
	}
	return nil
}
