// Package virtual runs scenarios in virtual time, with real nodes on the in-memory network of package fabric. It needs
// nothing from the machine but time and memory.
//
// Settings are read and the plan is made before a run begins, because every map operation inside it draws from the
// seed. A paused node's pings wait for the end of the pause (pause.go), so the detector must never send a ping under a
// lock.
package virtual

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"sync"
	"testing/synctest"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/wire"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/engine/virtual/internal/upstream"
	"heartbeat/simulator/internal/wait"
	"heartbeat/simulator/scenario"
)

// setup is what a run takes from a scenario. It is made outside the bubble: inside, every new map and every range over
// one draws from the seed, so that reading a setting at its default or validating an expectation would give another
// run. The order within its maps depends on all that the process did before, so a run must sort their keys.
type setup struct {
	scenario *scenario.Scenario
	plan     *scenario.Plan
	template gossip.Config
	upstream upstream.Config

	formation engine.FormationObserver // may be nil
}

func newSetup(sc *scenario.Scenario, seed uint64) (*setup, error) {
	cfg, err := NodeConfig(sc)
	if err != nil {
		return nil, err
	}
	s := &setup{scenario: sc, template: cfg, upstream: upstream.Configure(cfg, sc.Cluster.Settings, keyOf(sc))}
	s.plan, err = sc.Resolve(seed)
	return s, err
}

// play runs one seed, through a window if there is one. It must run inside a bubble, and returns when the run is over,
// an error when the cluster does not come together, or ctx ends. ctx must belong to the bubble.
func (s *setup) play(ctx context.Context, rec engine.Recorder, window *Window) error {
	if window != nil {
		ctx, window.end = context.WithCancel(ctx)
		defer window.end()
		defer close(window.closed)
	}
	return s.newPlay(rec, window).run(ctx, s.scenario.Cluster)
}

func (s *setup) newPlay(rec engine.Recorder, window *Window) *play {
	sc, plan := s.scenario, s.plan
	p := &play{window: window, plan: plan, template: s.template, upstream: s.upstream, truth: scenario.NewTruth(plan), rec: rec, notes: rec.Notes()}
	p.formation, p.burstsFrom = s.formation, time.Now()
	var keys func() [][]byte
	if key := keyOf(sc); key != nil {
		keys = func() [][]byte { return [][]byte{key} }
	}
	p.peeker = wire.NewPeeker(s.template.Cluster, keys)
	p.capacity = newCapacity(sc, plan)
	p.converged = sc.Cluster.Join.Converged
	network := fabric.Config{Seed: plan.Seed, Links: p.link, SmallChannels: true, Proxy: sc.Network.Proxy}
	if sc.Cluster.HasLibrary() {
		p.converged, network.Tap = false, p.showPacket
	}
	p.net = fabric.New(network)
	p.nodes = make([]*node, len(plan.Nodes))
	for i := range p.nodes {
		p.nodes[i] = &node{play: p, index: i, detector: sc.Cluster.DetectorOf(i), clock: machineClock(i)}
	}
	for _, a := range plan.Actions {
		if a.Verb == scenario.Start {
			p.nodes[a.Node].restarts = true
		}
	}
	return p
}

func (p *play) run(ctx context.Context, cluster scenario.Cluster) error {
	ctx, fail := context.WithCancelCause(ctx)
	p.fail = fail
	defer p.stopAll()
	defer fail(nil) // which closes the window
	if !p.capacity.fromZero {
		p.limit()
	}
	if err := p.assemble(ctx, cluster.Join.Timeout); err != nil {
		return err
	}
	p.forming("warming up")
	if err := p.appoint(ctx); err != nil {
		return err
	}
	if err := p.openSessions(ctx); err != nil {
		return err
	}
	if err := wait.Sleep(ctx, cluster.Warmup); err != nil {
		return err
	}
	if p.capacity.fromZero {
		p.limit()
	}
	return p.timeline(ctx)
}

// keptHistory is the number of events and of journal entries that a node may keep once the engine has read them. All
// nodes share this process's memory.
const keptHistory = 512

// NodeConfig is the configuration that all nodes of a scenario share.
func NodeConfig(sc *scenario.Scenario) (gossip.Config, error) {
	cfg, err := gossip.Profile(string(sc.Cluster.Profile))
	if err != nil {
		return cfg, err
	}
	// A mass failure or its healing can cause several events for each member before the engine gets to read one.
	cfg.EventBuffer, cfg.JournalSize = max(keptHistory, 4*sc.Cluster.Nodes), keptHistory
	var errs []error
	for key, value := range sc.Cluster.AgentSettings() {
		errs = append(errs, cfg.Set(key, value))
	}
	if err := errors.Join(errs...); err != nil {
		return cfg, fmt.Errorf("the scenario's settings: %w", err)
	}
	if key := keyOf(sc); key != nil {
		cfg.Keyring, err = gossip.NewKeyring(base64.StdEncoding.EncodeToString(key))
	}
	return cfg, err
}

// keyOf returns the gossip key of all nodes, or nil. It is no secret, because no packet leaves the process.
func keyOf(sc *scenario.Scenario) []byte {
	if !sc.Cluster.Encryption {
		return nil
	}
	return []byte("the key of all simulated members")
}

// play is one run.
type play struct {
	window   *Window // nil without
	plan     *scenario.Plan
	template gossip.Config
	upstream upstream.Config // of the nodes that are memberlist alone
	peeker   *wire.Peeker
	net      *fabric.Network
	capacity capacity
	fail     context.CancelCauseFunc // ends the run with an error
	nodes    []*node
	notes    bool // the recorder wants them
	// converged says that the nodes are given the member list at the start instead of joining.
	converged bool

	formation engine.FormationObserver // may be nil
	stage     string                   // the last one that it was told

	truthMu sync.RWMutex
	truth   *scenario.Truth // guarded by truthMu; changed by the timeline only
	// burstsFrom is the origin of the times of loss bursts: the start, and from time 0 on that. So a seed has the same
	// bursts however long its cluster took to form. Guarded by truthMu.
	burstsFrom time.Time
	// happenings are for the window; guarded by truthMu.
	happenings []happening

	recMu   sync.Mutex
	rec     engine.Recorder // guarded by recMu
	zero    time.Time       // guarded by recMu; zero until time 0
	over    bool            // guarded by recMu
	start   engine.Start    // guarded by recMu
	running sync.WaitGroup
}

// record calls the recorder from time 0 until the end.
func (p *play) record(f func(rec engine.Recorder, at time.Duration)) { p.recordAt(time.Now(), f) }

// recordAt does so for something that happened at a moment.
func (p *play) recordAt(moment time.Time, f func(rec engine.Recorder, at time.Duration)) {
	p.recMu.Lock()
	defer p.recMu.Unlock()
	if !p.zero.IsZero() && !p.over && !moment.Before(p.zero) {
		f(p.rec, moment.Sub(p.zero))
	}
}

// link is the fabric's view of the truth.
func (p *play) link(from, to int, proto fabric.Proto) fabric.Link {
	protocol := scenario.UDP
	if proto == fabric.TCP {
		protocol = scenario.TCP
	}
	p.truthMu.RLock()
	l := p.truth.LinkAt(from, to, protocol, time.Since(p.burstsFrom))
	if p.truth.MachineFrozen(from) || p.truth.MachineFrozen(to) {
		l.Cut, l.Reject = true, false
	}
	p.truthMu.RUnlock()
	return fabric.Link{
		Cut: l.Cut, Reject: l.Reject, Reset: l.Reset, Loss: l.Loss, Duplicate: l.Duplicate, Reorder: l.Reorder,
		Delay: l.Delay, Jitter: l.Jitter, Rate: int64(l.Rate) / 8,
	}
}

func (p *play) forming(stage string) {
	if p.formation != nil && stage != p.stage {
		p.stage = stage
		p.formation.Forming(stage)
	}
}

// assemble starts all nodes at their times and waits until each lists all.
func (p *play) assemble(ctx context.Context, within time.Duration) error {
	began := time.Now()
	meter := joinMeter{nodes: p.nodes, began: began}
	errs := make(chan error, len(p.nodes))
	for i, n := range p.nodes {
		p.running.Go(func() {
			if wait.Sleep(ctx, p.plan.Starts[i]) == nil {
				errs <- n.start(ctx)
			}
		})
	}
	for started := range p.nodes {
		p.forming(fmt.Sprintf("%d of %d nodes started", started, len(p.nodes)))
		select {
		case err := <-errs:
			if err != nil {
				return err
			}
			meter.poll()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if p.converged {
		p.forming("distributing the member list")
		if err := p.converge(ctx); err != nil {
			return err
		}
	}
	for i := 0; i < len(p.nodes); {
		alive := p.nodes[i].alive()
		if alive == len(p.nodes) {
			i++
			continue
		}
		p.forming(fmt.Sprintf("%s lists %d of %d members", p.plan.Nodes[i], alive, len(p.nodes)))
		meter.poll()
		if time.Since(began) > within {
			return fmt.Errorf("%w within %v: %s lists %d of %d as alive", engine.ErrNoAgreement, within, p.plan.Nodes[i], alive, len(p.nodes))
		}
		if err := wait.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	p.recMu.Lock()
	defer p.recMu.Unlock()
	agreed := time.Since(began)
	p.start = engine.Start{Agreed: agreed, Load: p.loads()}
	if !p.converged {
		meter.take()
		p.start.Samples = meter.samples
	}
	return nil
}

// converge gives every node the member list. The joins that this makes up would take as much memory as the tables, so
// they are discarded along the way. Converge takes a nanosecond of virtual time for each node.
func (p *play) converge(ctx context.Context) error {
	nodes := make([]*gossip.Node, len(p.nodes))
	for i, n := range p.nodes {
		nodes[i] = n.current()
	}
	done := make(chan error, 1)
	p.running.Go(func() { done <- gossip.Converge(ctx, nodes) })
	for {
		select {
		case <-time.After(100 * time.Nanosecond):
			for _, g := range nodes {
				g.DiscardHistory()
			}
		case err := <-done:
			for i, g := range nodes {
				g.SetSeeds(p.nodes[i].seeds())
				g.DiscardHistory()
			}
			return err
		}
	}
}

// timeline carries out the plan from time 0 to its end.
func (p *play) timeline(ctx context.Context) error {
	for _, n := range p.nodes {
		n.sample()
		n.watch(0)
	}
	sentBefore := p.sentByType()
	p.truthMu.Lock()
	p.burstsFrom = time.Now()
	p.truthMu.Unlock()
	p.recMu.Lock()
	p.zero = time.Now()
	zero := p.zero
	err := p.rec.Begin(p.plan, p.start)
	p.over = err != nil // it is told nothing more then
	p.recMu.Unlock()
	if err != nil {
		return err
	}
	for _, n := range p.nodes {
		n.lists()
		n.holdings()
	}
	if p.window != nil {
		p.running.Go(func() { p.window.open(ctx, p) })
	}

	actions, step := p.plan.Actions, time.Second
	if p.discards() { // all nodes log the events of a mass failure within one second
		step /= 10
	}
	for sampled := time.Duration(0); ; {
		now := time.Since(zero)
		for len(actions) > 0 && actions[0].At <= now {
			if err := p.act(ctx, actions[0]); err != nil {
				return err
			}
			actions = actions[1:]
		}
		if second := now.Truncate(time.Second); second > sampled || now >= p.plan.End {
			p.sample(sampled, now)
			sampled = now
		} else if p.discards() {
			p.readHistory()
		}
		if now >= p.plan.End {
			break
		}
		next := min(p.plan.End, now.Truncate(step)+step)
		if len(actions) > 0 {
			next = min(next, actions[0].At)
		}
		if err := wait.Sleep(ctx, next-now); err != nil {
			return err
		}
	}
	if rec, ok := p.rec.(engine.SignalRecorder); ok {
		sent := p.sentByType()
		for name, bytes := range sentBefore {
			sent[name] -= bytes
		}
		p.record(func(engine.Recorder, time.Duration) { rec.SentByType(sent) })
	}
	p.recMu.Lock()
	p.over = true
	p.rec.End(time.Since(zero))
	p.recMu.Unlock()
	if p.window != nil {
		<-ctx.Done() // until people have seen enough
	}
	return nil
}

// discards reports whether the nodes' events and journals are too large to keep.
func (p *play) discards() bool { return p.window == nil && p.template.EventBuffer > keptHistory }

// readHistory reports the new journal entries.
func (p *play) readHistory() {
	discard, until := p.discards(), time.Now()
	if discard {
		synctest.Wait() // every event of this instant has happened and been read
		until = until.Add(time.Nanosecond)
	}
	for _, n := range p.nodes {
		if p.notes {
			n.notes(until)
		}
		if g := n.current(); discard && g != nil {
			g.DiscardHistory()
		}
	}
}

// sample reports the traffic and the journal entries since the last sample.
func (p *play) sample(from, to time.Duration) {
	p.readHistory()
	p.record(func(rec engine.Recorder, at time.Duration) {
		for i, n := range p.nodes {
			since := n.sample()
			if since != (engine.Load{}) && to > from {
				rec.Sent(i, from, to, since)
			}
		}
		rec.Passed(at)
	})
}

// act carries out one action: first in the truth, so that the network and the
// oracle change at the same moment, then on the nodes concerned.
func (p *play) act(ctx context.Context, a scenario.Action) error {
	p.truthMu.Lock()
	p.truth.Apply(a)
	if p.window != nil {
		p.happened(a)
	}
	p.truthMu.Unlock()
	p.record(func(rec engine.Recorder, _ time.Duration) { rec.Acted(a) })
	if p.notes && (a.Verb == scenario.Kill || a.Verb == scenario.Leave) {
		p.nodes[a.Node].notes(time.Now()) // it cannot tell them later
	}
	switch a.Verb {
	case scenario.Kill:
		p.nodes[a.Node].kill(a.Machine)
	case scenario.Leave:
		p.nodes[a.Node].leave()
	case scenario.Start:
		if err := p.nodes[a.Node].start(ctx); err != nil {
			return err
		}
		p.nodes[a.Node].watch(1)
	case scenario.On, scenario.Off:
		for _, i := range a.Fault.Nodes {
			if g := p.nodes[i].current(); a.Fault.Kind == scenario.UnwellFault && g != nil {
				if err := p.nodes[i].tell(g); err != nil {
					return err
				}
				continue
			}
			p.nodes[i].hold(p.truth.Frozen(i), p.truth.Late(i))
		}
	}
	return nil
}

func (p *play) loads() []engine.Load {
	loads := make([]engine.Load, len(p.nodes))
	for i, n := range p.nodes {
		loads[i] = n.load()
	}
	return loads
}

// sentByType adds up the UDP bytes of all processes so far.
func (p *play) sentByType() map[string]uint64 {
	sum := map[string]uint64{}
	for _, n := range p.nodes {
		n.mu.Lock()
		addSent(sum, n.process)
		for name, bytes := range n.endedByType {
			sum[name] += bytes
		}
		n.mu.Unlock()
	}
	return sum
}

// stopAll ends all nodes and waits for everything that was started.
func (p *play) stopAll() {
	for _, n := range p.nodes {
		n.kill(false)
	}
	p.running.Wait()
	// memberlist finishes its probe and its streams after a shutdown. Long timeouts must not look like a leak.
	time.Sleep(time.Duration(p.template.AwarenessMax)*p.template.ProbeInterval + p.template.StreamTimeout)
}
