package tap

import (
	"sync"
	"time"

	"heartbeat/gossip/internal/base/health"
)

// memberlist gossips at its full rate while anything is queued, however late the packets are read. One accusation per
// second in the whole cluster is enough to keep it there. So a congested node starts at most one round of gossip per
// round trip, as TCP sends one window (rule 13). No message is lost: the packets are fuller, and more accusations are
// replaced by their refutations while they wait.

// maxRoundStretch is the longest time between two rounds, in gossip intervals.
const maxRoundStretch = 3

// rounds tracks memberlist's current round of gossip during congestion.
type rounds struct {
	mu      sync.Mutex
	began   time.Time // guarded by mu
	packets int       // guarded by mu
}

// paceGossip follows each packet of a round. After the last one, it blocks memberlist's gossip goroutine, which holds
// no lock and does nothing else, until the next round is due.
func (t *Tap) paceGossip() {
	if !t.cfg.Verdicts || t.cfg.Health.Level() < health.Congested {
		return
	}
	period := min(t.cfg.Health.State().Lateness, maxRoundStretch*t.cfg.GossipInterval)
	if period <= t.cfg.GossipInterval {
		return
	}
	if began, complete := t.rounds.count(t.cfg.GossipNodes); complete {
		select {
		case <-time.After(period - time.Since(began)):
		case <-t.stop:
		}
	}
}

// count adds a packet to the round, and reports whether that has reached its size.
func (r *rounds) count(size int) (began time.Time, complete bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.packets == 0 {
		r.began = time.Now()
	}
	r.packets = (r.packets + 1) % max(size, 1)
	return r.began, r.packets == 0
}
