package heal

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/peers"
)

// signs are what has been noticed of a partition's end.
type signs struct {
	// disputed are members that are gone here, though somebody seems to hold them alive. The node knows
	// them all, so its table bounds them.
	disputed map[string]bool
	// Failed members came back; from and to is when they had failed.
	from, to time.Time
}

// concern reports whether the signs speak for trying that member: others hold
// it alive, or it failed together with one that has come back.
func (s signs) concern(t Target, slack time.Duration) bool {
	if s.disputed[t.Name] {
		return true
	}
	return !s.from.IsZero() && !t.Since.Before(s.from.Add(-slack)) && !t.Since.After(s.to.Add(slack))
}

// Disputed notes that somebody holds a member alive that is gone here, at no
// higher incarnation: the engine ignores that, and the member may not know
// that it is held failed. It waits for nothing.
func (h *Healer) Disputed(name string) {
	h.notice(func(s *signs) bool {
		known := s.disputed[name]
		if s.disputed == nil {
			s.disputed = make(map[string]bool)
		}
		s.disputed[name] = true
		return !known
	})
}

// Returned notes that a member came back that was held failed since then. It waits for nothing.
func (h *Healer) Returned(failed time.Time) {
	h.notice(func(s *signs) bool {
		if s.from.IsZero() || failed.Before(s.from) {
			s.from = failed
		}
		if failed.After(s.to) {
			s.to = failed
		}
		return true
	})
}

func (h *Healer) notice(note func(*signs) (isNew bool)) {
	if h.cfg.Interval == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if note(&h.signs) {
		select {
		case h.wake <- struct{}{}:
		default:
		}
	}
}

// failedTogether is how many probe intervals may lie between two failures that have one cause.
const failedTogether = 30

// heed waits for what is coming back by itself after the signs, and tries what
// is not. Most of a partition comes back by the news of whoever noticed its end first;
// what is left are members about whom this node has missed the news.
func (h *Healer) heed(ctx context.Context) {
	settle := SettleRounds * h.cfg.GossipInterval
	if !wait.For(ctx, settle+jitter(settle)) {
		return
	}
	h.mu.Lock()
	seen := h.signs
	h.signs = signs{}
	h.mu.Unlock()
	around := h.look()
	around.failed = slices.DeleteFunc(around.failed, func(t Target) bool {
		return !seen.concern(t, failedTogether*h.cfg.ProbeInterval)
	})
	if len(around.failed) > 0 {
		h.follow(ctx, Target{}, around)
	}
}

// accuseAll asks at the addresses of failed members, and accuses those where somebody answers who may be the member. If it runs it refutes that.
func (h *Healer) accuseAll(failed []Target, within time.Duration) {
	addrs := make([]netip.AddrPort, len(failed))
	for i, t := range failed {
		addrs[i] = t.Addr
	}
	h.node.Ask(addrs, within, func(a peers.Answer) {
		if a.Who == peers.Agent {
			h.node.Vouch(addrs[a.To])
		}
		if t := failed[a.To]; a.Who != peers.Stranger {
			h.node.Accuse(t.Name, t.Addr, t.Incarnation)
		}
	})
}
