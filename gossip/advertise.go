package gossip

import (
	"net/netip"
	"slices"

	"heartbeat/gossip/transport"
)

// KeepAddress tells a node that its last run was a member of a cluster at that address, so that its seeds do not decide
// which address it advertises. The zero Addr stands for the address that the node has selected by itself. It has no
// effect if the host no longer has the address or a setting names one. The node still moves if the other members turn
// out not to reach it. Call it before Join.
func (n *Node) KeepAddress(addr netip.Addr) {
	if !addr.IsValid() || addr == n.detector.Address().Addr() || n.detector.MoveTo(addr, false) {
		n.joins.AddressSettled.Store(true)
	}
}

// dualStack reports whether a Bind of 0.0.0.0 includes IPv6. A node always listens where it advertises.
func (c Config) dualStack() bool {
	advertise, _ := netip.ParseAddr(c.Advertise)
	return advertise.Unmap().Is6() || c.Advertise == "" && !c.IPv4Only
}

// routeTo returns the address to advertise to these seeds: the current one if any seed is reached from there, and
// otherwise the source of the first route. own are seeds that are this node, which count only if there are no others.
func routeTo(t *transport.Transport, current netip.Addr, seeds, own []netip.AddrPort) (addr netip.Addr, fromOwn bool) {
	var sources []netip.Addr
	for _, seed := range seeds {
		sources = append(sources, t.SourceToward(seed))
	}
	unusable := func(a netip.Addr) bool { return !a.IsGlobalUnicast() }
	if sources = slices.DeleteFunc(sources, unusable); len(sources) == 0 {
		for _, seed := range own {
			sources = append(sources, seed.Addr())
		}
		sources, fromOwn = slices.DeleteFunc(sources, unusable), true
	}
	if len(sources) == 0 || slices.Contains(sources, current) {
		return current, false
	}
	return sources[0], fromOwn
}

// faceSeeds moves a node that has not joined yet to the address on the way to its seeds. The default route may belong
// to a NAT interface that has the same address on every host.
func (n *Node) faceSeeds(targets []*SeedError, own []netip.AddrPort) {
	if n.sockets == nil || n.cfg.Advertise != "" || n.joins.AddressSettled.Load() || n.detector.Held() > 1 {
		return
	}
	var seeds []netip.AddrPort
	for _, t := range targets {
		seeds = append(seeds, netip.MustParseAddrPort(t.Addr)) // resolveSeeds has formatted it
	}
	current := n.detector.Address().Addr()
	best, fromOwn := routeTo(n.sockets, current, seeds, own)
	if best == current {
		return
	}
	// A node without saved state that is only restarting keeps the address at which the cluster lists it.
	for _, seed := range seeds[:min(len(seeds), 3)] {
		listed, err := n.detector.List(seed, n.cfg.ProbeTimeout)
		if i := slices.IndexFunc(listed, n.joins.IsSelf); i >= 0 && len(listed) > 1 {
			if n.KeepAddress(listed[i].Addr.Addr()); n.joins.AddressSettled.Load() {
				return
			}
		}
		if err == nil {
			break
		}
	}
	n.detector.MoveTo(best, fromOwn)
}
