package boards

import (
	"sync"
	"time"
)

// A difference is lasting after this many comparisons and probe intervals without an agreement or a repair.
const lastingComparisons, lastingProbes = 4, 45

// divergence tracks the sums of other members that differ from this node's. It is safe for concurrent use.
type divergence struct {
	mu          sync.Mutex
	comparisons int
	since       time.Time
	peer        uint32 // of the first comparison
	ours        bool   // a second peer differs too, or there is none, so the first is not the odd one
}

func (d *divergence) add(peer uint32, onlyPeer bool, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.comparisons == 0 {
		d.since, d.peer = now, peer
	}
	d.comparisons++
	d.ours = d.ours || onlyPeer || peer != d.peer
}

func (d *divergence) reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.comparisons, d.ours = 0, false
}

// Diverged reports whether this node's gossiped state has long differed from the others', despite anti-entropy.
func (k *Replicator) Diverged() bool {
	d := &k.divergence
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ours && d.comparisons >= lastingComparisons && time.Since(d.since) >= lastingProbes*k.cfg.ProbeInterval
}

// Missing reports whether the cluster has gossiped state that should have arrived since this node joined, and has not.
func (k *Replicator) Missing() bool {
	differs := k.initial.differs.Load()
	return k.initial.joined.Load() != 0 && k.initial.done.Load() == 0 && differs != 0 && since(differs) >= statelessTimeout
}

// noteSum records the result of a comparison. A difference does not last while gossip about a change is under way.
func (k *Replicator) noteSum(peer uint32, equal bool, now time.Time) {
	if equal {
		k.initial.differs.Store(0)
		k.divergence.reset()
		return
	}
	k.initial.differs.CompareAndSwap(0, stamp(now))
	if now.After(k.repair.Settled()) {
		k.divergence.add(peer, k.alive == 2, now)
	}
}
