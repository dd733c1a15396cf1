package gossip

import (
	"context"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// Gossip and digests do not reach a member to which only TCP passes. So a node whose member list changes exchanges
// state with such members, which do the same if that changes theirs. Verdicts are left out: each node reaches its own.

// sharedPerInterval is the cluster size above which these exchanges slow down, so that their traffic stays constant.
const sharedPerInterval = 64

// noteForUnreached does not block, and starts nothing while probes are answered.
func (n *Node) noteForUnreached(kind membership.ChangeKind) {
	switch kind {
	case membership.ChangeJoined, membership.ChangeUpdated, membership.ChangeLeft, membership.ChangeRemoved:
		if n.channel.MissesProbes() {
			n.detouring.WakeUp()
		}
	}
}

func (n *Node) shareWithUnreached(ctx context.Context) (pause time.Duration, idle bool) {
	if n.cfg.plainMemberlist() || n.detector.Congested() {
		return 0, true
	}
	n.channel.Unreached() // starts the tests of paths that are only in doubt
	if !wait.For(ctx, n.cfg.ProbeInterval*time.Duration(1+n.detector.Held()/sharedPerInterval)) {
		return 0, true
	}
	var exchanges sync.WaitGroup
	for _, m := range n.channel.Unreached() {
		exchanges.Go(func() {
			if n.detector.AwaitConnect(ctx) && n.detector.PingTCP(ctx, m, n.cfg.ProbeTimeout) { // or the link is cut
				_ = n.detector.Exchange(m.Addr) // the periodic exchange makes up for a failed one
			}
		})
	}
	exchanges.Wait()
	return 0, true
}
