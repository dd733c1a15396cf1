package gossip

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"heartbeat/membership"
)

// A node that remembers no members cannot tell whether those that it has met are its whole cluster. A seed that has not
// answered is the only sign that they may not be.

// noteMissedSeeds records which of its seeds the current attempt to join has not reached: the addresses that have not
// answered, and the names that have no address. It ignores a join that an operator has requested.
func (n *Node) noteMissedSeeds(tried []*SeedError, joined []string) {
	if n.joins.ByOperator.Load() > 0 {
		return
	}
	var missed []string
	for _, t := range tried {
		if t.Addr == "" {
			missed = append(missed, t.Seed)
		} else if !slices.Contains(joined, t.Addr) {
			missed = append(missed, t.Addr)
		}
	}
	n.missedSeeds.Store(&missed)
	if len(missed) == 0 {
		return
	}
	for m := range n.View().All() {
		n.noteMemberAt(m.Addr)
	}
}

// noteMemberAt drops a missed seed for good, because its member may later move or be pruned. It does not block.
func (n *Node) noteMemberAt(addr netip.AddrPort) {
	for {
		missed := n.missedSeeds.Load()
		if missed == nil || len(*missed) == 0 {
			return
		}
		i := slices.Index(*missed, addr.String())
		if i < 0 {
			return
		}
		n.missedSeeds.CompareAndSwap(missed, new(slices.Delete(slices.Clone(*missed), i, i+1)))
	}
}

// newSince reports whether the node is new, and since when. A restart does not end that: the node stops being new when
// it would have forgotten a failed member.
func (n *Node) newSince() (since time.Time, isNew bool) {
	since = n.detector.Started()
	if n.remembersCluster(n.View()) {
		since = n.lastJoins.Load().NewSince
	}
	return since, time.Since(since) <= n.cfg.ForgetFailed
}

// unexplainedSeeds returns the missed seeds, without the addresses of known members.
func (n *Node) unexplainedSeeds() []string {
	missed := n.missedSeeds.Load()
	answeredBefore := n.lastJoins.Load().SeedsAnswered && n.remembersCluster(n.View())
	if missed == nil || answeredBefore {
		return nil
	}
	explained := n.seedCheck()
	return slices.DeleteFunc(slices.Clone(*missed), func(seed string) bool {
		addr, err := netip.ParseAddrPort(seed)
		return err == nil && explained(addr)
	})
}

// seedCheck returns a test for the addresses of this node and of known members.
func (n *Node) seedCheck() func(netip.AddrPort) bool {
	known, isSelf := map[netip.AddrPort]bool{}, n.selfCheck()
	for m := range n.View().All() {
		known[m.Addr] = true
	}
	return func(addr netip.AddrPort) bool {
		ownName := addr.Addr().IsLoopback() && !n.detector.Address().Addr().IsLoopback() // as in Debian's /etc/hosts
		return known[addr] || isSelf(addr) || ownName
	}
}

// silentSeeds is rotation.Config.SilentSeeds. It looks names up again, because a host often gets its name only when it
// starts, and waits a probe timeout for that.
func (n *Node) silentSeeds() (silent []string, isNew bool) {
	if _, isNew := n.newSince(); !isNew {
		return nil, false
	}
	silent, explained := n.unexplainedSeeds(), n.seedCheck()
	lookups := n.newLookups()
	defer lookups.Close()
	var wg sync.WaitGroup
	for i, seed := range silent {
		wg.Go(func() {
			addrs, _ := lookups.Get(n.detector.Context(), seed, n.defaultPort()) // a seed without an address is silent
			if slices.ContainsFunc(addrs, explained) {
				silent[i] = ""
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(silent, func(seed string) bool { return seed == "" }), true
}

// remembersCluster reports whether the members of the last run still apply, and are those of this cluster.
func (n *Node) remembersCluster(view *membership.View) bool {
	last := n.expected.Load()
	if last == nil || n.outdated(last) {
		return false
	}
	return len(n.unseen()) > 0 || slices.ContainsFunc(last.members, func(m membership.Member) bool {
		known, listed := view.Member(m.Name)
		return listed && !known.Local
	})
}
