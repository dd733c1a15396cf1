package heal

import (
	"net"
	"sync/atomic"
)

// meter counts the bytes of one state exchange. It counts every stream that memberlist dials to that address meanwhile,
// so it may include the few bytes of a TCP probe.
type meter struct {
	addr  string
	bytes atomic.Uint64
}

// Metered wraps conn to count its bytes if it belongs to the exchange in progress, and otherwise returns it unchanged.
func (c *Comparer) Metered(conn net.Conn, addr string) net.Conn {
	if c == nil {
		return conn
	}
	if m := c.exchange.Load(); m != nil && m.addr == addr {
		return &meteredConn{Conn: conn, bytes: &m.bytes}
	}
	return conn
}

type meteredConn struct {
	net.Conn
	bytes *atomic.Uint64
}

func (c *meteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(uint64(n))
	return n, err
}

func (c *meteredConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.bytes.Add(uint64(n))
	return n, err
}
