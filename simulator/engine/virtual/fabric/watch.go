package fabric

import (
	"context"
	"net/netip"
	"time"
)

// SetWatchEnded sets a function that is called when the peer ends a stream that it opened with [Endpoint.Watch].
func (e *Endpoint) SetWatchEnded(ended func()) { e.watchEnded.Store(&ended) }

// Watch holds an idle stream to addr until it ends or ctx does, as gossip/transport does. The peer's node never sees
// the stream. It returns an error only if it cannot connect within the timeout.
func (e *Endpoint) Watch(ctx context.Context, addr netip.AddrPort, timeout time.Duration) error {
	c, err := e.dial(addr, timeout, true)
	if err != nil {
		return err
	}
	c.hold(ctx.Done())
	return nil
}

// hold closes the stream when the peer has ended it or stop is closed, and reports whether the peer ended it.
func (c *conn) hold(stop <-chan struct{}) bool {
	ended := make(chan struct{})
	go func() {
		_, _ = c.Read(make([]byte, 1))
		close(ended)
	}()
	defer c.Close()
	select {
	case <-ended:
		return true
	case <-stop:
	case <-c.ep.done:
	}
	return false
}

func (c *conn) serveWatch() {
	if c.hold(nil) {
		if ended := c.ep.watchEnded.Load(); ended != nil {
			(*ended)()
		}
	}
}
