package virtual

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/engine/virtual/internal/upstream"
	"heartbeat/simulator/scenario"
)

// leaveTimeout is how long a leaving node may take to tell the others.
const leaveTimeout = 10 * time.Second

// node is one node of the plan through all its lives.
type node struct {
	play     *play
	index    int
	detector string
	restarts bool                 // the plan starts it again
	clock    func() time.Duration // its machine's, which goes on while the node is stopped
	sampled  engine.Load          // the traffic up to the last sample; the timeline's own
	noted    time.Time            // up to when the journal was read; the timeline's own

	list atomic.Pointer[upstream.Node] // the newest life, if that is memberlist alone

	mu       sync.Mutex
	process  io.Closer    // guarded by mu; a *gossip.Node or an *upstream.Node, nil while it is stopped
	gossip   *gossip.Node // guarded by mu; process, if that is one
	endpoint *life        // guarded by mu; the newest one
	servers  servers      // beside it; used by whoever starts and stops the node
	leads    leads        // guarded by mu; of the newest life
	disk     disk         // its machine's; used by the newest life that votes
	served   lifeAPI      // guarded by mu; of the last life that was asked for something
	ended    engine.Load  // guarded by mu; the traffic of earlier lives
	cancel   context.CancelFunc
	// checkpoint is from the end of the last life; guarded by mu.
	checkpoint []byte
	// endedByType is the UDP traffic of earlier lives; guarded by mu.
	endedByType map[string]uint64
	// clientsGone ends the sessions of those beside it; nil without any.
	clientsGone context.CancelFunc
}

func (n *node) name() string { return n.play.plan.Nodes[n.index] }

func address(index int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(index >> 16), byte(index >> 8), byte(index)}), gossip.DefaultPort)
}

// start gives the node a new life and lets it join in the background.
func (n *node) start(ctx context.Context) error {
	n.mu.Lock()
	if n.endpoint != nil {
		n.endpoint.Kill() // it may still be saying goodbye
		n.endpoint.forget()
	}
	n.mu.Unlock()
	socket, err := n.play.net.Listen(n.index, address(n.index))
	if err != nil {
		return fmt.Errorf("start %s: %w", n.name(), err)
	}
	socket.LimitCPU(n.cpu())
	endpoint := &life{Endpoint: socket, play: n.play}
	if scenario.IsLibrary(n.detector) {
		return n.startUpstream(ctx, endpoint)
	}
	cfg := n.play.template
	cfg.Name = n.name()
	cfg.Transport = endpoint
	cfg.Clock = n.clock
	cfg.AwaitResume = true
	cfg.Engine = fabric.OnFailedProbe(n.probeFailed)
	g, err := gossip.Start(ctx, cfg)
	if err != nil {
		return fmt.Errorf("start %s: %w", n.name(), err)
	}
	if err := n.serve(ctx, g); err != nil {
		_ = g.Close()
		return err
	}
	known, err := g.Resume(n.lastCheckpoint(), gossip.ResumeOptions{})
	if err != nil {
		_ = g.Close()
		return fmt.Errorf("start %s: %w", n.name(), err)
	}
	g.SaveCheckpoints(func(context.Context) error { return nil }) // save takes the checkpoint when this life ends
	joining, cancel := context.WithCancel(ctx)
	n.mu.Lock()
	n.begin(g, endpoint, cancel)
	n.gossip = g
	n.takePart(joining, g)
	n.mu.Unlock()
	n.release(joining, g)
	if seeds := n.seeds(); len(seeds) > 0 && !(n.play.converged && n.first()) {
		n.play.running.Go(func() {
			_, _ = g.Rejoin(joining, seeds, known, nil)
		})
	}
	return nil
}

// begin makes a process the node's newest life. It is called under mu.
func (n *node) begin(process io.Closer, endpoint *life, cancel context.CancelFunc) {
	if n.endpoint != nil {
		n.ended = plus(n.ended, n.endpoint.Stats())
	}
	n.process, n.endpoint, n.cancel = process, endpoint, cancel
}

// addSent adds the UDP bytes that a process, if any, has sent.
func addSent(sum map[string]uint64, process io.Closer) {
	var sent map[string]uint64
	switch p := process.(type) {
	case *gossip.Node:
		sent = p.Stats().SentBytes
	case *upstream.Node:
		sent = p.Traffic.Bytes()
	}
	for name, bytes := range sent {
		sum[name] += bytes
	}
}

// probeFailed reports a probe of this node that stayed unanswered.
func (n *node) probeFailed(subject string) {
	n.mu.Lock()
	g, endpoint := n.gossip, n.endpoint
	n.mu.Unlock()
	if g == nil {
		return // it was killed meanwhile
	}
	m, _ := g.View().Member(subject)
	endpoint.record(func(rec engine.Recorder, at time.Duration) { rec.Accused(at, n.index, subject, m.Incarnation) })
}

// seeds are the addresses that the node joins through: the plan's seed nodes
// but itself; a lone seed that comes back asks all others.
func (n *node) seeds() []string {
	var seeds []string
	for i := range n.play.plan.SeedNodes {
		if i != n.index {
			seeds = append(seeds, address(i).String())
		}
	}
	if len(seeds) > 0 || n.first() {
		return seeds
	}
	for i := range n.play.nodes {
		if i != n.index {
			seeds = append(seeds, address(i).String())
		}
	}
	return seeds
}

// first says whether the cluster is still coming together.
func (n *node) first() bool {
	n.play.recMu.Lock()
	defer n.play.recMu.Unlock()
	return n.play.zero.IsZero()
}

func (n *node) current() *gossip.Node {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.gossip
}

func (n *node) alive() int {
	if list := n.list.Load(); list != nil {
		return list.Members()
	}
	g := n.current()
	if g == nil {
		return 0
	}
	return g.View().Count(membership.Alive)
}

// watch reports the node's events, from the given one on, until its life ends.
func (n *node) watch(from uint64) {
	n.mu.Lock()
	g, endpoint := n.gossip, n.endpoint
	n.mu.Unlock()
	if g == nil {
		return // memberlist alone reports by callbacks
	}
	w := g.Watch(from).Include(gossip.EventLink, gossip.EventUnreachable)
	n.play.running.Go(func() {
		for {
			ev, err := w.Next(context.Background()) // ends when the node is closed
			if err != nil {
				return
			}
			endpoint.record(func(rec engine.Recorder, at time.Duration) {
				if s := ev.Service; s != nil {
					n.routed(rec, at, s.Instance, s.Instance.Serving && !s.Gone)
				} else if ev.AboutMembers() {
					rec.Observed(at, n.index, ev.Change)
				} else if d := ev.Detail; d != nil {
					engine.TellOptIn(rec, at, n.index, d.Kind, d.Node, d.Fields)
				}
			})
		}
	})
}

// notes reports the node's journal entries from the end of the previous call until just before the given moment.
func (n *node) notes(until time.Time) {
	from := n.noted
	n.noted = until
	g := n.current()
	if g == nil {
		return
	}
	for _, e := range g.JournalSince(from) {
		if engine.NotedKind(e.Kind) && e.At.Before(until) {
			n.play.recordAt(e.At, func(rec engine.Recorder, at time.Duration) { rec.Noted(at, n.index, e) })
		}
	}
}

// take ends the node's life for the others to see and returns what has to be
// closed, or nil when it is stopped already.
func (n *node) take(leaving bool) (io.Closer, *life) {
	if g := n.current(); g != nil && n.restarts {
		if leaving {
			g.PrepareLeave()
		}
		n.save(g, n.endpoint)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	process := n.process
	n.process, n.gossip = nil, nil
	n.served = lifeAPI{}
	if !n.restarts && !leaving { // otherwise the next life waits for its disk, or it still releases its leads
		n.leads = leads{}
	}
	if process != nil {
		n.cancel()
		if n.endedByType == nil {
			n.endedByType = map[string]uint64{}
		}
		addSent(n.endedByType, process)
	}
	return process, n.endpoint
}

// save keeps a checkpoint, as an agent with a data directory does. A start does not wait for the end of a leave, so
// that life may have been succeeded already.
func (n *node) save(g *gossip.Node, of *life) {
	checkpoint := g.Checkpoint()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.endpoint == of {
		n.checkpoint = checkpoint
	}
}

func (n *node) lastCheckpoint() []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.checkpoint
}

// kill stops the node as SIGKILL does, or as its machine does when that goes off.
func (n *node) kill(machine bool) {
	g, endpoint := n.take(false)
	if g == nil {
		return
	}
	endpoint.forget()
	if machine {
		endpoint.Crash()
		n.powerOff()
	} else {
		endpoint.Kill()
	}
	n.play.running.Go(func() { _ = g.Close() })
}

// leave lets the node say goodbye, then stops it.
func (n *node) leave() {
	g, endpoint := n.take(true)
	if g == nil {
		return
	}
	endpoint.release() // no later action resumes a node that has stopped
	n.play.running.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
		defer cancel()
		switch g := g.(type) { // when nobody hears it the oracle sees the consequence
		case *gossip.Node:
			n.giveBack(ctx, g)
			_ = g.Leave(ctx)
			if n.restarts {
				n.save(g, endpoint)
			}
		case *upstream.Node:
			_ = g.Leave(leaveTimeout)
		}
		endpoint.Kill()
		_ = g.Close()
		if !n.restarts {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.leads = leads{}
		}
	})
}

// hold freezes, thaws or slows the node's I/O.
func (n *node) hold(frozen bool, late scenario.DurationRange) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == nil {
		return
	}
	if frozen {
		n.endpoint.pause()
	} else {
		n.endpoint.resume()
	}
	n.endpoint.Stall(late.Min, late.Max)
}

func (n *node) load() engine.Load {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.endpoint == nil {
		return n.ended
	}
	return plus(n.ended, n.endpoint.Stats())
}

// sample returns the load since the previous sample. It is the zero value if there was no traffic.
func (n *node) sample() engine.Load {
	load := n.load()
	since := load.Minus(n.sampled)
	n.sampled = load
	if since != (engine.Load{}) {
		n.mu.Lock()
		defer n.mu.Unlock()
		since.Sockets = n.endpoint.TakePeakSockets()
	}
	return since
}

// plus adds an endpoint's counters.
func plus(l engine.Load, s fabric.Stats) engine.Load {
	return l.Plus(engine.Load{
		PacketsOut: s.PacketsOut, PacketsIn: s.PacketsIn,
		UDPBytesOut: s.UDPBytesOut, UDPBytesIn: s.UDPBytesIn,
		TCPBytesOut: s.TCPBytesOut, TCPBytesIn: s.TCPBytesIn,
		SegmentsOut: s.SegmentsOut, SegmentsIn: s.SegmentsIn,
	})
}
