package gossip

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

// Converge makes the nodes one cluster without sending a packet, as if they had joined and all gossip had died down.
// It is for simulations and tests, in which joining takes most of the CPU time. Every node must have just started on
// a Config.Transport. After an error the nodes may know only some of the others.
func Converge(ctx context.Context, nodes []*Node) error {
	alive := make(map[*Node][]byte, len(nodes))
	for _, n := range nodes {
		if n.sockets != nil || n.book.Size() != 1 {
			return fmt.Errorf("cannot converge %s: it must be a new node on a Config.Transport; use Join", n.cfg.Name)
		}
		message, err := peers.EncodeAlive(n.engine.LocalNode(), firstIncarnation)
		if err != nil {
			return fmt.Errorf("cannot converge %s: %w", n.cfg.Name, err)
		}
		alive[n] = message
	}
	errs := make([]error, runtime.GOMAXPROCS(0))
	var workers sync.WaitGroup
	for w := range errs {
		workers.Go(func() {
			for i := w; i < len(nodes); i += len(errs) {
				// Batches fit into the queues of the transport and of memberlist, which drop what exceeds them.
				for batch := range slices.Chunk(nodes, min(nodes[i].cfg.QueueDepth, 256)) {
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
func (n *Node) preload(ctx context.Context, others []*Node, alive map[*Node][]byte) error {
	for _, p := range others {
		if p != n {
			n.tap.TellEngine(alive[p])
		}
	}
	for _, p := range others {
		for pause := time.Nanosecond; !n.book.Holds(p.cfg.Name); pause *= 2 {
			if pause > n.cfg.StreamTimeout {
				return fmt.Errorf("it does not admit %s; check members.max and the allowed networks", p.cfg.Name)
			}
			if !wait.For(ctx, pause) {
				return context.Cause(ctx)
			}
		}
	}
	n.engine.LocalNode()       // takes memberlist's lock, so the last join has been reported
	for _, p := range others { // memberlist reports no incarnations; the tap would have read them from gossip
		n.book.Alive(p.cfg.Name, firstIncarnation, peers.AddrOf(p.engine.LocalNode()))
		n.inbox.Put(membership.Refuted{Subject: p.cfg.Name, Incarnation: firstIncarnation})
	}
	return peers.DropBroadcasts(n.engine)
}
