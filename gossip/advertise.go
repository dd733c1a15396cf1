package gossip

import (
	"net/netip"
)

// dualStack reports whether a Bind of 0.0.0.0 includes IPv6. A node always listens where it advertises.
func (c Config) dualStack() bool {
	advertise, _ := netip.ParseAddr(c.Advertise)
	return advertise.Unmap().Is6() || c.Advertise == "" && !c.IPv4Only
}

// KeepAddress tells a node that its last run was a member of a cluster at that address, so that its seeds do not decide
// which address it advertises. The zero Addr stands for the address that the node has selected by itself. It has no
// effect if a setting names an address. If the host lacks the address, the node returns to it, or at least to its
// family, when that appears. The node still moves if the other members turn out not to reach it, or if it is on IPv6
// and most of them are on IPv4. Call it before Join.
func (n *Node) KeepAddress(addr netip.Addr) { n.joins.KeepAddress(addr) }
