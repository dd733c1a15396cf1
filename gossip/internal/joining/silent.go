package joining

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
func (j *Joiner) noteMissedSeeds(tried []*SeedError, joined []string) {
	if j.byOperator.Load() > 0 {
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
	j.missedSeeds.Store(&missed)
	if len(missed) == 0 {
		return
	}
	for m := range j.detector.View().All() {
		j.noteMemberAt(m.Addr)
	}
}

// noteMemberAt drops a missed seed for good, because its member may later move or be pruned. It does not block.
func (j *Joiner) noteMemberAt(addr netip.AddrPort) {
	for {
		missed := j.missedSeeds.Load()
		if missed == nil || len(*missed) == 0 {
			return
		}
		i := slices.Index(*missed, addr.String())
		if i < 0 {
			return
		}
		j.missedSeeds.CompareAndSwap(missed, new(slices.Delete(slices.Clone(*missed), i, i+1)))
	}
}

// newSince reports whether the node is new, and since when. A restart does not end that: the node stops being new when
// it would have forgotten a failed member.
func (j *Joiner) newSince() (since time.Time, isNew bool) {
	since = j.detector.Started()
	if j.remembersCluster(j.detector.View()) {
		since = j.lastJoins.Load().NewSince
	}
	return since, time.Since(since) <= j.cfg.ForgetFailed
}

// unexplainedSeeds returns the missed seeds, without the addresses of known members.
func (j *Joiner) unexplainedSeeds() []string {
	missed := j.missedSeeds.Load()
	answeredBefore := j.lastJoins.Load().SeedsAnswered && j.remembersCluster(j.detector.View())
	if missed == nil || answeredBefore {
		return nil
	}
	explained := j.seedCheck()
	return slices.DeleteFunc(slices.Clone(*missed), func(seed string) bool {
		addr, err := netip.ParseAddrPort(seed)
		return err == nil && explained(addr)
	})
}

// seedCheck returns a test for the addresses of this node and of known members.
func (j *Joiner) seedCheck() func(netip.AddrPort) bool {
	known, isSelf := map[netip.AddrPort]bool{}, j.selfCheck()
	for m := range j.detector.View().All() {
		known[m.Addr] = true
	}
	return func(addr netip.AddrPort) bool {
		ownName := addr.Addr().IsLoopback() && !j.detector.Address().Addr().IsLoopback() // as in Debian's /etc/hosts
		return known[addr] || isSelf(addr) || ownName
	}
}

// SilentSeeds is rotation.Config.SilentSeeds. It looks names up again, because a host often gets its name only when it
// starts, and waits a probe timeout for that.
func (j *Joiner) SilentSeeds() (silent []string, isNew bool) {
	if _, isNew := j.newSince(); !isNew {
		return nil, false
	}
	silent, explained := j.unexplainedSeeds(), j.seedCheck()
	lookups := j.newLookups()
	defer lookups.Close()
	var wg sync.WaitGroup
	for i, seed := range silent {
		wg.Go(func() {
			addrs, _ := lookups.Get(j.detector.Context(), seed, j.SeedPort()) // a seed without an address is silent
			if slices.ContainsFunc(addrs, explained) {
				silent[i] = ""
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(silent, func(seed string) bool { return seed == "" }), true
}

// remembersCluster reports whether the members of the last run still apply, and are those of this cluster.
func (j *Joiner) remembersCluster(view *membership.View) bool {
	last := j.expected.Load()
	if last == nil || j.outdated(last) {
		return false
	}
	return len(j.Unseen()) > 0 || slices.ContainsFunc(last.members, func(m membership.Member) bool {
		known, listed := view.Member(m.Name)
		return listed && !known.Local
	})
}

// JoinHistory is what a node's joins have shown, and a restart must not erase.
type JoinHistory struct {
	// NewSince is when the node started without a memory of its cluster. It is zero once the node is no longer new.
	NewSince time.Time `json:"new_since,omitzero"`
	// SeedsAnswered says that each seed of a new node has led to a member.
	SeedsAnswered bool `json:"seeds_answered,omitempty"`
	// NameOwner is the host that had this node's name first, and OwnerSeen about when it last answered.
	NameOwner netip.AddrPort `json:"name_owner,omitzero"`
	OwnerSeen time.Time      `json:"owner_seen,omitzero"`
}

// JoinHistory is gossip.Node.JoinHistory.
func (j *Joiner) JoinHistory() (h JoinHistory) {
	if since, isNew := j.newSince(); isNew {
		h.NewSince, h.SeedsAnswered = since.UTC(), len(j.unexplainedSeeds()) == 0
	}
	if owner, seen := j.LastOwner(); owner.IsValid() {
		h.NameOwner, h.OwnerSeen = owner, seen.UTC().Truncate(j.cfg.ForgetFailed/64) // so that it rarely needs saving
	}
	return h
}

// restoreJoinHistory precedes the join. Without it, a restart makes new nodes that have met only each other rotate
// their key alone, and makes a refused clone keep a member's name.
func (j *Joiner) restoreJoinHistory(h JoinHistory) {
	j.lastJoins.Store(&h)
	if h.NameOwner.IsValid() {
		j.RestoreOwner(h.NameOwner, h.OwnerSeen)
	}
}
