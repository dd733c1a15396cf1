package boards

import (
	"cmp"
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
)

// push forwards a large change whole, through the channel. In packets, a full board would take ten seconds,
// and readers would see parts of the change. It returns false if the caller has to use packets after all.
func (k *Replicator) push(news owned, size int) bool {
	if !k.pushed.Take(1+size/pushUnit, time.Now()) {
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
	last := news.owner == k.cfg.Name && k.stopping.Load()
	for i, m := range peers {
		if last && i < pushNext { // a leave arrives by TCP where UDP is blocked, and so must its reason
			k.node.StreamMessage(m, news.message())
			continue
		}
		k.node.SendMessage(m, news.message(), func() {
			if int(failed.Add(1)) == len(peers) {
				k.queue(news)
			}
		})
	}
	return len(peers) > 0
}
