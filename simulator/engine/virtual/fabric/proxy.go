package fabric

import (
	"net/netip"
	"syscall"
)

// dialProxy returns a stream at once, as a local proxy does, and connects it in the background. Writes wait for the
// connection. If the destination refuses or stays silent, the proxy closes the stream.
func (e *Endpoint) dialProxy(to netip.AddrPort, watch bool) *conn {
	n := e.net
	n.mu.Lock()
	near := e.open(to)
	near.peer, near.waiting = newConn(e, to, e.addr), true // a placeholder until the proxy has connected
	n.mu.Unlock()
	go func() {
		if _, err := e.handshake(to, n.proxy, watch, near); err != nil {
			n.mu.Lock()
			defer n.mu.Unlock()
			near.fail(syscall.EPIPE)
		}
	}()
	return near
}
