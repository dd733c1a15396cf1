package probe

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// AnswersStream reports whether the member answers a TCP ping before until. It may if only UDP is blocked.
func (e *Prober) AnswersStream(ctx context.Context, m membership.Member, until time.Time) bool {
	conn, err := e.node.Dial(m.Addr, time.Until(until))
	return err == nil && e.pingStream(ctx, conn, m.Name, until) == nil
}

// Disowned reports whether the process at the member's address rejects a TCP ping with the member's name. A paused
// member does not: it only stays silent.
func (e *Prober) Disowned(ctx context.Context, t membership.Target) bool {
	conn, err := e.node.Dial(t.Addr, e.cfg.ProbeTimeout)
	return err == nil && errors.Is(e.pingStream(ctx, conn, t.Name, time.Now().Add(e.cfg.ProbeTimeout)), io.EOF)
}

// pingStream sends memberlist's TCP ping, which no version logs as an error, awaits the reply and closes conn.
func (e *Prober) pingStream(ctx context.Context, conn net.Conn, name string, until time.Time) error {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	ping, err := e.cfg.Tap.WrapStream(wire.EncodePingTo(wire.OwnPings, name, e.cfg.Name))
	if err != nil {
		return err
	}
	if err := conn.SetDeadline(until); err != nil {
		return err
	}
	if _, err := conn.Write(ping); err != nil {
		return err
	}
	_, err = io.ReadFull(conn, make([]byte, 1))
	return err
}

// pingTCP pings the member by TCP after the delay, unless over is closed by then. It sends to answered only on success.
func (e *Prober) pingTCP(delay time.Duration, t membership.Target, answered chan<- bool, over <-chan struct{}) {
	if e.cfg.DisableTCPProbes {
		return
	}
	e.node.Go(func(ctx context.Context) {
		m := membership.Member{Name: t.Name, Addr: t.Addr}
		if wait.Unless(ctx, over, delay) && e.AnswersStream(ctx, m, time.Now().Add(e.longestLook())) &&
			!e.cfg.Tap.Taken(t.Addr, t.Name) {
			e.cfg.Contact.Answered()
			answered <- true
		}
	})
}

// handshake is a probe's attempt to connect to its subject.
type handshake struct {
	connected atomic.Bool
	reported  chan struct{} // closed when the core has been told what came of the connection
}

// connect dials the subject after the delay, unless the probe is over or connected by then, and tells the core what
// the connection shows. A failed dial shows nothing, because TCP may be blocked or the accept queue full. Neither does
// a connection that the peer closes: a proxy in front of a dead container does that.
func (e *Prober) connect(delay time.Duration, p membership.Probe, h *handshake, answered chan<- bool, over <-chan struct{}) {
	e.node.Go(func(ctx context.Context) {
		if !wait.Unless(ctx, over, delay) || h.connected.Load() {
			return
		}
		began := time.Now()
		conn, err := e.node.Dial(p.Subject.Addr, e.longestLook())
		if err != nil {
			return
		}
		if h.connected.Swap(true) {
			_ = e.pingStream(ctx, conn, p.Subject.Name, time.Now().Add(e.cfg.ProbeTimeout)) // an empty stream counts as a drop
			return
		}
		defer close(h.reported)
		switch err := e.pingStream(ctx, conn, p.Subject.Name, time.Now().Add(time.Since(began)+e.cfg.ProbeTimeout/2)); {
		case e.cfg.Tap.Taken(p.Subject.Addr, p.Subject.Name):
		case err == nil:
			e.node.Tell(membership.Heard{Subject: p.Subject.Name})
			answered <- true
		case errors.Is(err, os.ErrDeadlineExceeded):
			e.node.Tell(membership.Accepted{Subject: p.Subject.Name, Incarnation: p.Incarnation})
		}
	})
}
