package peers

import (
	"net"
	"sync/atomic"
	"time"

	"heartbeat/gossip/wire"
)

// A state exchange carries this node's records of failed and left members as memberlist's user state. Another
// memberlist program would parse that as its own: Alertmanager logs an error each time. memberlist does not name the
// peer when it calls LocalState, but it sets the stream's deadline just before and writes just after. So while any
// stream to a foreign peer is between those two calls, LocalState returns nothing. The window is short, and an agent
// that misses the records gets them in the next exchange.

// Hush tracks when a node must withhold its user state. Its zero value is ready.
type Hush struct{ streams atomic.Int32 }

// Now reports whether the user state must be withheld now.
func (h *Hush) Now() bool { return h.streams.Load() > 0 }

// Dialled wraps an outbound stream to a peer that must not get the user state.
func (h *Hush) Dialled(conn net.Conn) net.Conn {
	return &discreet{Conn: conn, hush: h, isAgent: func() bool { return false }, heard: func([]byte) {}}
}

// Accepted wraps an inbound stream, whose first bytes show whether the peer is a heartbeat node.
func (h *Hush) Accepted(conn net.Conn) net.Conn {
	var opening wire.Opening
	return &discreet{Conn: conn, hush: h, isAgent: opening.FromAgent, heard: func(p []byte) { _, _ = opening.Write(p) }}
}

// discreet is a stream that withholds the user state between SetDeadline and its next use, unless the peer is a
// heartbeat node. It is not safe for concurrent use, which memberlist does not need.
type discreet struct {
	net.Conn
	hush    *Hush
	isAgent func() bool
	heard   func([]byte)
	silent  bool
}

func (d *discreet) keepSilent(silent bool) {
	switch {
	case silent && !d.silent:
		d.hush.streams.Add(1)
	case d.silent && !silent:
		d.hush.streams.Add(-1)
	}
	d.silent = silent
}

func (d *discreet) SetDeadline(t time.Time) error {
	d.keepSilent(!d.isAgent())
	return d.Conn.SetDeadline(t)
}

func (d *discreet) Read(p []byte) (int, error) {
	d.keepSilent(false)
	n, err := d.Conn.Read(p)
	d.heard(p[:n])
	return n, err
}

func (d *discreet) Write(p []byte) (int, error) {
	d.keepSilent(false)
	return d.Conn.Write(p)
}

func (d *discreet) Close() error {
	d.keepSilent(false)
	return d.Conn.Close()
}
