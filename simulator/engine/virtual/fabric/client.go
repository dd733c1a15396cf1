package fabric

import "net/netip"

// Client opens an endpoint that only dials, and powers the node's machine on. From then on, dials to unused ports of
// the IP address are refused instead of ignored. The node index has the same bounds as for Listen.
func (n *Network) Client(nodeIndex int, ip netip.Addr) *Endpoint {
	n.mu.Lock()
	defer n.mu.Unlock()
	node := n.node(nodeIndex)
	if node.client == nil {
		node.client = &host{node: nodeIndex, addr: netip.AddrPortFrom(ip, 0)}
	}
	n.unused[ip], node.client.gone = node.client, false
	for _, h := range n.hosts {
		if h.node == nodeIndex {
			h.gone = false
		}
	}
	return newEndpoint(n, node.client, node.client.addr)
}

// Done returns a channel that is closed when the endpoint is shut down or killed.
func (e *Endpoint) Done() <-chan struct{} { return e.done }
