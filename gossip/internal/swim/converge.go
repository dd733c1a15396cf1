package swim

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/membership"
)

// firstIncarnation is the incarnation of a node that has just started on a caller's Transport.
const firstIncarnation = 1

// Converge makes new detectors one cluster without sending a packet. They must not run on Config.Sockets.
func Converge(ctx context.Context, nodes []*Detector) error {
	alive := make(map[*Detector][]byte, len(nodes))
	for _, d := range nodes {
		if d.cfg.Sockets != nil || d.table.Size() != 1 {
			return fmt.Errorf("cannot converge %s: it must be a new node on a Config.Transport; use Join", d.cfg.Name)
		}
		message, err := peers.EncodeAlive(d.list.LocalNode(), firstIncarnation)
		if err != nil {
			return fmt.Errorf("cannot converge %s: %w", d.cfg.Name, err)
		}
		alive[d] = message
	}
	errs := make([]error, runtime.GOMAXPROCS(0))
	var workers sync.WaitGroup
	for w := range errs {
		workers.Go(func() {
			for i := w; i < len(nodes); i += len(errs) {
				// Batches fit into the queues of the transport and of memberlist, which drop what exceeds them.
				for batch := range slices.Chunk(nodes, min(nodes[i].cfg.HandoffQueueDepth, 256)) {
					if err := nodes[i].preload(ctx, batch, alive); err != nil {
						errs[w] = fmt.Errorf("cannot converge %s: %w", nodes[i].cfg.Name, err)
						return
					}
				}
			}
		})
	}
	workers.Wait()
	return cmp.Or(errs...)
}

// preload adds the peers to this node's tables and discards the gossip that this causes.
func (d *Detector) preload(ctx context.Context, others []*Detector, alive map[*Detector][]byte) error {
	for _, p := range others {
		if p != d {
			d.tap.TellEngine(alive[p])
		}
	}
	for _, p := range others {
		for pause := time.Nanosecond; !d.table.Holds(p.cfg.Name); pause *= 2 {
			if pause > d.cfg.TCPTimeout {
				return fmt.Errorf("it does not admit %s; check members.max and the allowed networks", p.cfg.Name)
			}
			if !wait.For(ctx, pause) {
				return context.Cause(ctx)
			}
		}
	}
	d.list.LocalNode()         // takes memberlist's lock, so the last join has been reported
	for _, p := range others { // memberlist reports no incarnations; the tap would have read them from gossip
		d.table.Alive(p.cfg.Name, firstIncarnation, peers.AddrOf(p.list.LocalNode()))
		d.inbox.Put(membership.Refuted{Subject: p.cfg.Name, Incarnation: firstIncarnation})
	}
	return peers.DropBroadcasts(d.list)
}
