package gossip

import (
	"net/netip"
	"slices"
	"time"

	"heartbeat/membership"
)

// A node that remembers no members cannot tell whether those that it has met are its whole cluster. A seed that has not
// answered is the only sign that they may not be.

// noteMissedSeeds records the seeds' addresses that the current attempt to join has not reached. It ignores a join that
// an operator has requested, whose addresses are not the node's own seeds.
func (n *Node) noteMissedSeeds(targets []*SeedError, joined []string) {
	if len(targets) == 0 || n.joins.ByOperator.Load() > 0 {
		return
	}
	var missed []netip.AddrPort
	for _, t := range targets {
		if !slices.Contains(joined, t.Addr) {
			missed = append(missed, netip.MustParseAddrPort(t.Addr)) // resolveSeeds has formatted it
		}
	}
	n.missedSeeds.Store(&missed)
}

// silentSeeds is rotation.Config.SilentSeeds. A node stops being new when it would have forgotten a failed member.
func (n *Node) silentSeeds() (addrs []string, isNew bool) {
	view := n.View()
	if n.remembersCluster(view) || time.Since(n.detector.Started()) > n.cfg.ForgetFailed {
		return nil, false
	}
	missed := n.missedSeeds.Load()
	if missed == nil {
		return nil, true
	}
	known := map[netip.AddrPort]bool{}
	for m := range view.All() {
		known[m.Addr] = true
	}
	for _, addr := range *missed {
		if !known[addr] {
			addrs = append(addrs, addr.String())
		}
	}
	return addrs, true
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
