package boards

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"heartbeat/membership"
)

const (
	pushNext   = 2        // successors by name, so that every member has two that push to it
	pushRandom = 2        // further members, so that a change spreads in a logarithmic number of steps
	pushUnit   = 12 << 10 // bytes that cost one unit of the budget: at most 1.6 MB a second to all four together
	maxPushes  = 64       // streams in progress
)

// push forwards a change that is larger than a packet over streams. In packets, a full board would take ten seconds,
// and readers would see parts of the change. It returns false if the caller has to use packets after all.
func (k *Replicator) push(news owned, message []byte) bool {
	if k.pushed.streams.Load() >= maxPushes || !k.pushed.budget.Take(1+len(message)/pushUnit, time.Now()) {
		return false
	}
	peers := slices.DeleteFunc(k.node.Others(), func(m membership.Member) bool {
		return m.Name == news.owner || !k.node.Understands(m.Addr)
	})
	if len(peers) > pushNext+pushRandom {
		slices.SortFunc(peers, func(a, b membership.Member) int { return cmp.Compare(a.Name, b.Name) })
		next := max(0, slices.IndexFunc(peers, func(m membership.Member) bool { return m.Name > k.cfg.Name }))
		peers = slices.Concat(peers[next:], peers[:next])
		rest := peers[pushNext:]
		rand.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
		peers = peers[:pushNext+pushRandom]
	}
	var failed atomic.Int32
	for _, m := range peers {
		k.pushed.streams.Add(1)
		k.node.Go(func(context.Context) { // it refuses only when the node stops
			defer k.pushed.streams.Add(-1)
			if k.node.SendOnStream(m, message) != nil && int(failed.Add(1)) == len(peers) {
				k.queue(news)
			}
		})
	}
	return len(peers) > 0
}
