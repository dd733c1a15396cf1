package peers

import (
	"net"
	"sync/atomic"
	"time"

	"heartbeat/gossip/wire"
)

// An exchange of state carries this node's memory of failed and left members, as the engine's user state. A plain memberlist's program would
// take that for its own: Alertmanager notes an error each time. The engine does not say with whom it exchanges when it
// asks for the memory (LocalState of its delegate), but it sets the stream's deadline right before and writes to the stream right after. So while
// one that leads to somebody who understands nothing of it is between the two, nobody is told anything. That takes
// a moment; whoever misses the memory by it gets it with the next exchange.

// Hush says when a node keeps its memory to itself. Its zero value is ready.
type Hush struct{ streams atomic.Int32 }

// Now says whether it does just now.
func (h *Hush) Now() bool { return h.streams.Load() > 0 }

// Dialled returns the stream to somebody who is told nothing.
func (h *Hush) Dialled(conn net.Conn) net.Conn {
	return &discreet{Conn: conn, hush: h, isAgent: func() bool { return false }, heard: func([]byte) {}}
}

// Accepted returns the stream that somebody has opened, who gives himself away by what he says.
func (h *Hush) Accepted(conn net.Conn) net.Conn {
	var opening wire.Opening
	return &discreet{Conn: conn, hush: h, isAgent: opening.FromAgent, heard: func(p []byte) { _, _ = opening.Write(p) }}
}

// discreet is a stream between whose deadline and next use this node keeps its memory to itself, unless the peer is a node of this package.
// Like the engine's use of it, it is not safe for concurrent use.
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
