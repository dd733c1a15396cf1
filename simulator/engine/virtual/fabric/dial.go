package fabric

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// firstEphemeral is where the local ports of dialled streams begin.
	firstEphemeral = 32768

	// synTimeout is how long a dial waits for the answer to its first SYN; it
	// doubles with each of synTries (RFC 6298 and Linux' tcp_syn_retries).
	synTimeout = time.Second
	synTries   = 7
)

// DialTimeout opens a stream to addr, an IP:port. It returns within timeout;
// 0 means the 127 s of unanswered SYNs, and less than 0 that time is up
// already. Errors are *net.OpError as package net returns them.
func (e *Endpoint) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	to, err := parseAddr(addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	c, err := e.dial(to, timeout, false)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	return c, nil
}

// DialContext is DialTimeout with a context. A stream that connects after the context has ended is closed.
func (e *Endpoint) DialContext(ctx context.Context, addr string) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	done := make(chan result)
	go func() {
		conn, err := e.DialTimeout(addr, 0)
		select {
		case done <- result{conn, err}:
		case <-ctx.Done():
			if err == nil {
				_ = conn.Close()
			}
		}
	}()
	select {
	case r := <-done:
		return r.conn, r.err
	case <-ctx.Done():
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
	}
}

// DialAddressTimeout is DialTimeout; the fabric has no use for node names.
func (e *Endpoint) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return e.DialTimeout(a.Addr, timeout)
}

// answer is what becomes of a SYN.
type answer int

const (
	unanswered answer = iota
	refused
	accepted
)

func (e *Endpoint) dial(to netip.AddrPort, timeout time.Duration, watch bool) (*conn, error) {
	if timeout < 0 {
		return nil, os.ErrDeadlineExceeded
	}
	if e.net.proxy <= 0 {
		e.addDialing(1)
		c, err := e.handshake(to, timeout, watch, nil)
		if err != nil { // otherwise, connect has turned the dial into a stream
			e.addDialing(-1)
		}
		return c, err
	}
	if err := e.pass(0, nil); err != nil {
		return nil, err
	}
	return e.dialProxy(to, watch), nil
}

// handshake connects to an address. near is the stream that a proxy has already accepted, or nil.
func (e *Endpoint) handshake(to netip.AddrPort, timeout time.Duration, watch bool, near *conn) (*conn, error) {
	var expired <-chan time.Time
	if timeout > 0 {
		timer := time.NewTimer(timeout)
		defer timer.Stop()
		expired = timer.C
	}
	e.net.mu.Lock()
	sent := e.cpu.send(e.net.now(), connectionCost)
	e.net.mu.Unlock()
	for try := range synTries {
		if err := e.pass(sent-e.net.now(), expired); err != nil {
			return nil, err
		}
		e.net.mu.Lock()
		ans, rtt := e.knock(to, try > 0)
		e.net.mu.Unlock()
		if ans == unanswered {
			rtt = synTimeout << try
		}
		if err := e.pass(rtt, expired); err != nil {
			return nil, err
		}
		if ans == accepted {
			c, off := e.connect(to, watch, near)
			switch {
			case c != nil:
				return c, nil
			case !off:
				ans = refused
			}
		}
		if ans == refused {
			return nil, os.NewSyscallError("connect", syscall.ECONNREFUSED)
		}
	}
	return nil, os.NewSyscallError("connect", syscall.ETIMEDOUT)
}

// pass lets the duration go by and then waits until the node is not frozen.
// It fails when time is up or the endpoint closes.
func (e *Endpoint) pass(wait time.Duration, expired <-chan time.Time) error {
	if wait > 0 {
		timer := time.NewTimer(wait)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-expired:
			return os.ErrDeadlineExceeded
		case <-e.done:
		}
	}
	e.net.mu.Lock()
	thawed, down := e.thawed, e.down
	e.net.mu.Unlock()
	if thawed != nil {
		select {
		case <-thawed:
		case <-expired:
			return os.ErrDeadlineExceeded
		case <-e.done:
			down = true
		}
	}
	if down {
		return net.ErrClosed
	}
	return nil
}

// knock sends a SYN and returns the answer and the round trip that it takes.
func (e *Endpoint) knock(to netip.AddrPort, again bool) (answer, time.Duration) {
	n := e.net
	e.stats.SegmentsOut++
	if again {
		e.stats.Retransmits++
	} else {
		e.stats.DialAttempts++
	}
	dst := cmp.Or(n.hosts[to], n.unused[to.Addr()])
	if dst == nil || dst.gone {
		return unanswered, 0
	}
	link, st := n.link(e.host.node, dst.node, TCP)
	f := n.fate(e.host.node, dst.node, TCP, st)
	if link.Cut && link.Reject {
		if rtt, ok := n.reject(link, f, e.host.node, dst, TCP); ok {
			return refused, rtt
		}
	}
	there, ok := n.carry(e.host.node, dst.node, link, f)
	if !ok || dst.ep != nil && dst.ep.streams.len()+len(dst.ep.accepts)+dst.ep.unaccepted >= streamBacklog {
		return unanswered, 0
	}
	if dst.ep != nil {
		dst.ep.stats.SegmentsIn++
		dst.ep.stats.SegmentsOut++
	}
	back, ok := n.passage(dst.node, e.host.node, TCP)
	if !ok {
		return unanswered, 0
	}
	e.stats.SegmentsIn++
	if dst.ep == nil {
		return refused, there + back
	}
	return accepted, there + back
}

// passage draws for a lone packet, or segment without payload: how long it takes, and
// whether it arrives.
func (n *Network) passage(from, to int, proto Proto) (time.Duration, bool) {
	link, st := n.link(from, to, proto)
	return n.carry(from, to, link, n.fate(from, to, proto, st))
}

// connect makes both ends of a stream whose handshake is done. It returns nil
// when nobody listens at the address any more, and whether that is because the
// machine is off. The other end hears of the stream through its first segment.
func (e *Endpoint) connect(to netip.AddrPort, watch bool, near *conn) (c *conn, off bool) {
	n := e.net
	n.mu.Lock()
	defer n.mu.Unlock()
	dst := n.hosts[to]
	if dst.ep == nil || e.down {
		return nil, dst.gone
	}
	if near == nil {
		e.dialing--
		near = e.open(to)
	}
	far := newConn(dst.ep, to, near.local.AddrPort())
	far.peer, far.watch = near, watch
	near.peer, near.waiting = far, false
	e.stats.Dials++
	near.sending = slices.Insert(near.sending, 0, piece{kind: opening})
	near.transmit()
	return near, false
}

// open makes the dialing end of a stream.
func (e *Endpoint) open(to netip.AddrPort) *conn {
	c := newConn(e, netip.AddrPortFrom(e.addr.Addr(), e.nextPort), to)
	if e.nextPort++; e.nextPort == 0 {
		e.nextPort = firstEphemeral
	}
	e.conns = append(e.conns, c)
	e.countSockets()
	return c
}
