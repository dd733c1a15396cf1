package peers

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/wire"
)

// A state exchange carries this node's records of failed and left members as memberlist's user state. Another
// memberlist program would parse that as its own: Alertmanager logs an error each time. memberlist does not name the
// peer when it calls LocalState, but it sets the stream's deadline just before and writes just after. So a stream takes
// a turn between those two calls, and LocalState returns nothing during the turn of a foreign peer. Streams to agents
// share their turns, but wait for a foreign one, or a newcomer could join without the records and the stable view.
// A turn includes no network I/O, so no peer can prolong it.

// Hush tracks when a node must withhold its user state. Its zero value is ready.
type Hush struct {
	turn    sync.RWMutex
	foreign atomic.Bool // a stream to a foreign peer has the turn
}

// Now reports whether the user state must be withheld now.
func (h *Hush) Now() bool { return h.foreign.Load() }

// Dialled wraps an outbound state exchange. Only an agent gets the user state.
func (h *Hush) Dialled(conn net.Conn, toAgent bool) net.Conn {
	return &discreet{Conn: conn, hush: h, isAgent: func() bool { return toAgent }, heard: func([]byte) {}}
}

// Accepted wraps an inbound stream, whose first bytes show whether the peer is a heartbeat node. If they are encrypted,
// foreign reports that it is not.
func (h *Hush) Accepted(conn net.Conn, foreign func() bool) net.Conn {
	var opening wire.Opening
	heard := func(p []byte) { _, _ = opening.Write(p) }
	isAgent := func() bool { return opening.FromAgent() && !foreign() }
	return &discreet{Conn: conn, hush: h, isAgent: isAgent, heard: heard, awaitsRequest: true}
}

// discreet is a stream that has a turn between SetDeadline and its next use. It is not safe for concurrent use, which
// memberlist does not need.
type discreet struct {
	net.Conn
	hush          *Hush
	isAgent       func() bool
	heard         func([]byte)
	awaitsRequest bool   // the deadline of an inbound stream is first set for reading, and LocalState does not follow
	release       func() // nil unless the stream has a turn
}

func (d *discreet) beginTurn() {
	h := d.hush
	if d.isAgent() {
		h.turn.RLock()
		d.release = h.turn.RUnlock
		return
	}
	h.turn.Lock()
	h.foreign.Store(true)
	d.release = func() {
		h.foreign.Store(false)
		h.turn.Unlock()
	}
}

func (d *discreet) endTurn() {
	if d.release != nil {
		d.release()
		d.release = nil
	}
}

func (d *discreet) SetDeadline(t time.Time) error {
	d.endTurn()
	err := d.Conn.SetDeadline(t)
	if !d.awaitsRequest {
		d.beginTurn()
	}
	return err
}

func (d *discreet) Read(p []byte) (int, error) {
	d.endTurn()
	d.awaitsRequest = false
	n, err := d.Conn.Read(p)
	d.heard(p[:n])
	return n, err
}

func (d *discreet) Write(p []byte) (int, error) {
	d.endTurn()
	return d.Conn.Write(p)
}

func (d *discreet) Close() error {
	d.endTurn()
	return d.Conn.Close()
}
