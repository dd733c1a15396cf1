package virtual

import (
	"context"
	"slices"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/engine/virtual/internal/upstream"
	"heartbeat/simulator/scenario"
)

// startUpstream is start for a node that is memberlist alone.
func (n *node) startUpstream(ctx context.Context, endpoint *life) error {
	p := n.play
	cfg := p.upstream
	cfg.Replacement = n.detector == scenario.Replacement
	list, err := upstream.Start(cfg, n.name(), endpoint, upstream.Hooks{
		Changed: func(c membership.Change) {
			endpoint.record(func(rec engine.Recorder, at time.Duration) { rec.Observed(at, n.index, c) })
		},
		ProbeFailed: func(subject string, incarnation uint32) {
			endpoint.record(func(rec engine.Recorder, at time.Duration) { rec.Accused(at, n.index, subject, incarnation) })
		},
		Left: func(name string) bool {
			p.truthMu.RLock()
			defer p.truthMu.RUnlock()
			return p.truth.Left(slices.Index(p.plan.Nodes, name))
		},
	})
	if err != nil {
		return err
	}
	joining, cancel := context.WithCancel(ctx)
	n.mu.Lock()
	n.begin(list, endpoint, cancel)
	n.mu.Unlock()
	n.list.Store(list)
	if seeds := n.seeds(); len(seeds) > 0 {
		p.running.Go(func() { list.Join(joining, seeds) })
	}
	return nil
}

// showPacket is the fabric's tap in a run of upstream memberlist.
func (p *play) showPacket(from, _ int, proto fabric.Proto, payload []byte) {
	if list := p.nodes[from].list.Load(); list != nil && proto == fabric.UDP {
		list.Sent(payload)
	}
}
