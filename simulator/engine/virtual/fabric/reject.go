package fabric

import "time"

// Linux sends each peer a burst of ICMP errors, and then one per interval (net.ipv4.icmp_ratelimit).
const (
	icmpInterval = time.Second
	icmpBurst    = 6
)

// allowICMP reports whether the host's rate limit permits an ICMP error to the node, and charges for it.
func (n *Network) allowICMP(h *host, to int) bool {
	now := n.now()
	refilled := max(h.icmp[to], now) + icmpInterval
	if refilled-now > icmpBurst*icmpInterval {
		return false
	}
	if h.icmp == nil {
		h.icmp = make(map[int]time.Duration)
	}
	h.icmp[to] = refilled
	return true
}

// errorReply sends an ICMP error or a reset from a host to a node. It returns the delay, and whether the reply arrives.
// A rejecting link lets these replies pass, so that both ends of a link can reject.
func (n *Network) errorReply(h *host, to int, proto Proto, limited bool) (time.Duration, bool) {
	if h.gone || limited && !n.allowICMP(h, to) {
		return 0, false
	}
	link, st := n.link(h.node, to, proto)
	link.Cut = link.Cut && !link.Reject
	return n.carry(h.node, to, link, n.fate(h.node, to, proto, st))
}

// reject sends a lone packet or segment into a rejecting link. It returns the round trip, and whether the sender gets
// an error.
func (n *Network) reject(link Link, f fate, from int, dst *host, proto Proto) (time.Duration, bool) {
	link.Cut = false
	there, ok := n.carry(from, dst.node, link, f)
	if !ok {
		return 0, false
	}
	back, ok := n.errorReply(dst, from, proto, proto == UDP || !link.Reset)
	return there + back, ok
}
