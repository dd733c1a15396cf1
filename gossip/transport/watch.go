package transport

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// A watch is a TCP connection that carries nothing after its first bytes. The kernel closes it when the process at
// either end dies, which the other end notices at once.

const (
	// msgWatch begins a watch. memberlist does not use this type.
	msgWatch = 0xb7
	// maxWatches bounds inbound watches. A node has one watcher, and a few more while views differ.
	maxWatches = 8
	// watchKeepAlive keeps a watch in the tables of most NATs, and ends one that a firewall has dropped.
	watchKeepAlive = time.Minute
)

type watches struct {
	ended atomic.Pointer[func()]

	mu      sync.Mutex
	inbound []*stream // guarded by mu; the oldest first
}

// SetWatchEnded sets a function that is called when the peer ends an inbound watch. It must not block.
func (t *Transport) SetWatchEnded(ended func()) { t.watches.ended.Store(&ended) }

// Watch holds an idle connection to another Transport until it ends or ctx does. It returns an error only if it cannot
// connect within the timeout. Plain memberlist rejects the connection and logs an error.
func (t *Transport) Watch(ctx context.Context, addr netip.AddrPort, timeout time.Duration) error {
	head, err := memberlist.AddLabelHeaderToPacket([]byte{msgWatch}, t.cfg.Label)
	if err != nil {
		return err
	}
	conn, err := t.dial(addr.String(), timeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := conn.Write(head); err != nil {
		return err
	}
	conn.awaitEnd()
	return nil
}

// serveWatch holds an inbound watch. It takes no place at the gate; a newer watch displaces the oldest instead.
func (t *Transport) serveWatch(s *stream) {
	if s.pass != nil {
		t.gate.leave(s.pass)
	}
	w := &t.watches
	w.mu.Lock()
	if w.inbound = append(w.inbound, s); len(w.inbound) > maxWatches {
		w.inbound[0].Close()
		w.inbound = slices.Delete(w.inbound, 0, 1)
	}
	w.mu.Unlock()
	s.awaitEnd()
	w.mu.Lock()
	i := slices.Index(w.inbound, s)
	if i >= 0 {
		w.inbound = slices.Delete(w.inbound, i, i+1)
	}
	w.mu.Unlock()
	if ended := w.ended.Load(); ended != nil && i >= 0 && t.ctx.Err() == nil {
		(*ended)()
	}
}

// awaitEnd returns when the connection ends, or when a byte arrives, which no peer sends.
func (s *stream) awaitEnd() {
	_ = s.Conn.(*net.TCPConn).SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: watchKeepAlive})
	if s.Conn.SetDeadline(time.Time{}) == nil {
		_, _ = s.Conn.Read(make([]byte, 1))
	}
}
