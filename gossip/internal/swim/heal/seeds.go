package heal

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
)

// A seed without seeds of its own cannot find its cluster after a graceful restart, and a node that is alone may have
// started before its cluster. So both cases start a search, which asks the seeds far more often than plan.pick does.
// So does a join through a load balancer, which may have sorted nodes that start together into several groups.
// So does a join that has missed a seed, which may lead to members that know this node only at an earlier address.

const (
	// searchFor is for how many intervals the seeds are searched after a member has left. It covers a reboot.
	searchFor = 600
	// balancedFor is for how many intervals they are searched after a join through a load balancer.
	balancedFor = 30
	// missedFor is for how many they are searched after a join that has missed some.
	missedFor = 60
	// searchEvery is the number of intervals between a node's searches, and searchers how many nodes search each time.
	searchEvery, searchers = 2, 4
	// searchStreams makes one search in this many use TCP too, unless the node is alone or sampling.
	searchStreams = 4
	// maxSeedAddrs bounds the addresses of a seed that are tried at once, and the seeds of a search.
	maxSeedAddrs = 8
)

// Departed records that a member that is not ephemeral has left or failed. It does not block.
func (h *Healer) Departed(at time.Time, left bool) {
	h.mu.Lock()
	if at.After(h.departed) {
		h.departed = at
	}
	if left && at.After(h.left) {
		h.left = at
	}
	h.mu.Unlock()
	h.Failed()
}

// Balanced records that this node has found members at an address that is no member's. It does not block.
func (h *Healer) Balanced() {
	h.mu.Lock()
	h.balanced = time.Now()
	h.mu.Unlock()
	h.Failed()
}

// MissedSeeds records that this node has joined through only some of its seeds. It does not block.
func (h *Healer) MissedSeeds() {
	h.mu.Lock()
	h.missed = time.Now()
	h.mu.Unlock()
	h.Failed()
}

// sampling reports whether the next connection to a seed may well lead to other members than the last one did.
func (h *Healer) sampling() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Since(h.balanced) < balancedFor*h.cfg.Interval
}

// urgency reports whether a search is on, and whether a seed may soon lead to members that this node misses.
func (h *Healer) urgency() (searching, missing bool) {
	alone, sampling := h.node.Held() <= 1, h.sampling()
	h.mu.Lock()
	defer h.mu.Unlock()
	recent := func(at time.Time) bool { return time.Since(at) < searchFor*h.cfg.Interval }
	unsure := sampling || time.Since(h.missed) < missedFor*h.cfg.Interval
	return len(h.seeds) > 0 && (alone || unsure || recent(h.left)), alone || recent(h.departed)
}

// search tries the seeds that are not known to be live members, if it is this node's turn.
func (h *Healer) search(ctx context.Context) {
	if h.searches++; h.searches%searchEvery != 0 || !h.plan.turn(h.node.Held(), searchers) {
		return
	}
	around := h.look()
	stream := around.held <= 1 || h.sampling() || h.searches/searchEvery%searchStreams == 0
	h.trySeeds(ctx, h.plan.openSeeds(time.Now(), around.seeds, maxSeedAddrs), stream, around)
}

// trySeeds pings the seeds' addresses at once, and exchanges state with one that answers. If none does and stream is
// set, it tries one by TCP, which is all that a load balancer or a tunnel may pass.
func (h *Healer) trySeeds(ctx context.Context, seeds []string, stream bool, s surroundings) {
	var addrs []netip.AddrPort
	seedAt := make(map[netip.AddrPort]string)
	for _, seed := range seeds {
		for _, addr := range h.unknownAddrs(ctx, seed, s) {
			addrs, seedAt[addr] = append(addrs, addr), seed
		}
	}
	if len(addrs) == 0 {
		return
	}
	h.attempts.Add(uint64(len(addrs)))
	who := make([]peers.Who, len(addrs))
	h.node.Ask(addrs, h.cfg.ProbeTimeout, func(a peers.Answer) { who[a.To] = max(who[a.To], a.Who) })
	if stream && !slices.ContainsFunc(who, func(w peers.Who) bool { return w == peers.Agent || w == peers.Somebody }) {
		if i := rand.IntN(len(addrs)); who[i] == peers.Nobody {
			seed := seedAt[addrs[i]]
			addrs[i], who[i] = h.askByStream(seed, addrs[i], s)
			seedAt[addrs[i]] = seed
		}
	}
	for i, addr := range addrs {
		reached, stranger := h.exchange(addr, who[i])
		if stranger {
			h.shun([]netip.AddrPort{addr}, s.held)
		}
		if reached {
			h.follow(ctx, Target{seed: seedAt[addr]}, s)
			return
		}
	}
}

// unknownAddrs returns some addresses of a seed, without those of live members, this node and strangers in backoff.
func (h *Healer) unknownAddrs(ctx context.Context, seed string, s surroundings) []netip.AddrPort {
	addrs, err := h.node.Resolve(ctx, seed)
	if err != nil && len(addrs) == 0 {
		h.log.Debug().Err(err).Str("seed", seed).Msg("healing: cannot resolve the seed; retrying")
		return nil
	}
	isSelf := h.node.IsSelf()
	addrs = slices.DeleteFunc(addrs, func(a netip.AddrPort) bool {
		return s.at[a] || isSelf(a) || h.plan.leftAlone(time.Now(), a)
	})
	if len(addrs) == 0 {
		h.plan.muteFor(time.Now(), seed, briefRest, s.held)
	}
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return addrs[:min(len(addrs), maxSeedAddrs)]
}

// askByStream classifies an address by its member list. It returns Nobody if an exchange would bring no member, as
// when a load balancer leads to this node's own cluster. A balancer may send the next connection elsewhere, so the
// address to exchange state with is that of a missing member, if one responds.
func (h *Healer) askByStream(seed string, addr netip.AddrPort, s surroundings) (netip.AddrPort, peers.Who) {
	listed, err := h.node.List(addr, h.cfg.ProbeTimeout)
	switch why := peers.RefusalOf(err); {
	case why == peers.AnotherCluster:
		return addr, peers.Stranger
	case err != nil:
		return addr, peers.Nobody
	case !slices.ContainsFunc(listed, func(m wire.Listed) bool { return m.Live && m.Ours }):
		return addr, peers.Silent
	}
	for _, m := range listed {
		if known, _ := s.view.Member(m.Name); !m.Live || held(known) {
			continue
		}
		if m.Addr == addr || !h.tryable(m.Addr) || s.at[m.Addr] || h.ask(m.Addr, false) != peers.Agent {
			return addr, peers.Agent
		}
		if s.held <= 1 {
			h.Balanced()
		}
		return m.Addr, peers.Agent
	}
	h.rest(seed, s.held)
	return addr, peers.Nobody
}

// rest backs off from a seed that brought no members.
func (h *Healer) rest(seed string, held int) {
	if h.sampling() {
		return
	}
	if _, missing := h.urgency(); missing {
		h.plan.muteFor(time.Now(), seed, briefRest, held)
	} else {
		h.plan.leaveAlone(time.Now(), seed, held)
	}
}
