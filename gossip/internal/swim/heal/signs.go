package heal

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/peers"
)

// signs are the evidence that a partition has ended.
type signs struct {
	// disputed are members that are gone here but alive on another node. All are in the member table, which bounds the
	// map.
	disputed map[string]bool
	// from and to span the failure times of the members that have returned.
	from, to time.Time
}

// concern reports whether the signs justify trying the member: another node considers it alive, or it failed together
// with one that has returned.
func (s signs) concern(t Target, slack time.Duration) bool {
	if s.disputed[t.Name] {
		return true
	}
	return !s.from.IsZero() && !t.Since.Before(s.from.Add(-slack)) && !t.Since.After(s.to.Add(slack))
}

// Disputed records that another node considers a member alive that is gone here, at no higher incarnation. memberlist
// ignores that, and the member may not know that it is considered failed. It does not block.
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

// Returned records the return of a member that failed at the given time. It does not block.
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
		wait.Signal(h.wake)
	}
}

// failedTogether is how many probe intervals may lie between two failures that have one cause.
const failedTogether = 30

// manyReturns within SettleRounds show that gossip is still doing the work.
const manyReturns = 16

// heed gives members time to return through gossip after a sign, and then tries the rest. Most of a partition returns
// through the gossip of the first node that noticed its end, but this node may have missed some updates. One state
// exchange usually supplies them all, so it comes before the burst.
func (h *Healer) heed(ctx context.Context) {
	settle := SettleRounds * h.cfg.GossipInterval
	for returning := true; returning; { // the table bounds how often it can grow
		before := h.node.Held()
		if !wait.For(ctx, settle+jitter(h.cfg.GossipInterval)) {
			return
		}
		returning = h.node.Held()-before >= manyReturns
	}
	h.mu.Lock()
	seen := h.signs
	h.signs = signs{}
	h.mu.Unlock()
	around := h.concerned(seen)
	open := h.plan.open(time.Now(), around.failed)
	if !h.plan.mayBurst(time.Now()) { // a member that restarts just after a burst must not wait for the next
		open = slices.DeleteFunc(open, func(t Target) bool { return !seen.disputed[t.Name] })
	}
	if len(open) > 0 {
		_, _, strangers := h.tryAll(h.plan.batches(open)[0][:1])
		h.shun(strangers, around.held)
		around = h.concerned(seen)
	}
	if f := around.failed; len(f) > 0 {
		h.plan.rng.Shuffle(len(f), func(i, j int) { f[i], f[j] = f[j], f[i] }) // every node does this now
		h.follow(ctx, Target{}, around)
	}
}

// concerned returns the surroundings with only those failed members that the signs justify trying.
func (h *Healer) concerned(seen signs) surroundings {
	around := h.look()
	around.failed = slices.DeleteFunc(around.failed, func(t Target) bool {
		return !seen.concern(t, failedTogether*h.cfg.ProbeInterval)
	})
	return around
}

// accuseAll pings the failed members' addresses, and sends an accusation wherever the responder may be the member. A
// running member refutes it. The pings may have to wait for the scheduler, so they go in batches,
// which skip the members that have returned meanwhile.
func (h *Healer) accuseAll(failed []Target, within time.Duration) {
	const atOnce, few = 16, 5
	rest := slices.Clone(failed)
	if len(rest) > few { // a roll probably brings them back, on every node
		h.node.AwaitRound()
		rest = h.stillFailed(rest)
	}
	for len(rest) > 0 {
		batch := rest[:min(len(rest), atOnce)]
		h.accuse(batch, within)
		rest = h.stillFailed(rest[len(batch):])
	}
}

func (h *Healer) stillFailed(targets []Target) []Target {
	view := h.node.View()
	return slices.DeleteFunc(targets, func(t Target) bool {
		m, _ := view.Member(t.Name)
		return held(m)
	})
}

func (h *Healer) accuse(failed []Target, within time.Duration) {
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
