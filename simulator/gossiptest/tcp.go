package gossiptest

import (
	"context"
	"net"
	"net/netip"

	"heartbeat/simulator/engine/virtual/fabric"
)

// Listen opens a TCP port for the program's own traffic, on the host's IP address. The port must not be 0. Its
// connections are subject to all faults of the host and the network. After Kill or PowerOff, it starts a new process.
func (h *Host) Listen(port uint16) (net.Listener, error) {
	addr := netip.AddrPortFrom(h.addr.Addr(), port)
	e, err := h.net.fabric.Listen(h.index, addr)
	if err != nil {
		return nil, err
	}
	h.net.change(func() {
		h.restartLocked()
		h.addLocked(e)
		h.clientLocked() // so that the other ports refuse connections
	})
	return listener{e, net.TCPAddrFromAddrPort(addr)}, nil
}

// Dial connects from the host to an IP address and port. It fits http.Transport.DialContext. After Kill or PowerOff, it
// fails until Transport or Listen starts a new process.
func (h *Host) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	fail := func(err error) (net.Conn, error) { return nil, &net.OpError{Op: "dial", Net: network, Err: err} }
	if network != "tcp" && network != "tcp4" && network != "tcp6" {
		return fail(net.UnknownNetworkError(network))
	}
	if ctx.Err() != nil {
		return fail(ctx.Err())
	}
	h.net.mu.Lock()
	client := h.clientLocked()
	h.net.mu.Unlock()
	if client == nil {
		return fail(net.ErrClosed)
	}
	return client.DialContext(ctx, addr)
}

// clientLocked returns the endpoint from which the process dials, or nil if the process has ended.
func (h *Host) clientLocked() *fabric.Endpoint {
	if h.ended {
		return nil
	}
	if h.client == nil {
		h.client = h.net.fabric.Client(h.index, h.addr.Addr())
		h.addLocked(h.client)
	}
	return h.client
}

type listener struct {
	endpoint *fabric.Endpoint
	addr     net.Addr
}

func (l listener) Addr() net.Addr { return l.addr }
func (l listener) Close() error   { return l.endpoint.Shutdown() }

func (l listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.endpoint.StreamCh():
		return conn, nil
	case <-l.endpoint.Done():
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.addr, Err: net.ErrClosed}
	}
}
