package gossip

import (
	"context"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/joining"
)

const (
	// maxGossipedOrders is how many forced leaves wait for gossip at most. Each is sent dozens of times, so the results
	// of further ones travel together, in one state exchange with every member.
	maxGossipedOrders = 64
	// collectOrders is how long forced leaves are collected for that exchange.
	collectOrders = 250 * time.Millisecond
	shareTries    = 3
)

// shareWithAll exchanges state with every live member. The periodic exchange makes up for one that stays unreachable.
func (n *Node) shareWithAll(ctx context.Context) (pause time.Duration, idle bool) {
	if !wait.For(ctx, collectOrders) {
		return 0, true
	}
	var exchanges sync.WaitGroup
	slots := make(chan struct{}, joining.MaxDials)
	for _, m := range n.detector.Others() {
		if !n.detector.Understands(m.Addr) {
			continue
		}
		slots <- struct{}{}
		exchanges.Go(func() {
			defer func() { <-slots }()
			for try := 1; n.detector.Exchange(m.Addr) != nil && try < shareTries && wait.For(ctx, n.cfg.ProbeInterval); {
				try++
			}
		})
	}
	exchanges.Wait()
	return 0, true
}
