package httpapi

import (
	"context"
	"errors"
	"io"
	"net"
	"time"
)

// net/http cancels a request when it reads the end of the client's stream. But socat and nc close only their sending
// half, and still wait for the response. A request therefore goes on unless its client is known to be gone. Streams and
// long polls do not: they have no end of their own, and a lost client must not keep a lead or claim releases.

// Read notes whether the connection has failed, as opposed to having reached its end.
func (c *clientConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.readFailed.Store(err != nil && !errors.Is(err, io.EOF))
	return n, err
}

// clientIsGone reports whether the client can no longer receive a response. A client on another host that has closed
// its connection looks like one that has half-closed it.
func (c *clientConn) clientIsGone() bool {
	if c.readFailed.Load() {
		return true
	}
	if socket, ok := c.Conn.(*net.UnixConn); ok {
		_, err := socket.Write(nil) // sends nothing, and fails if the peer has closed
		return err != nil
	}
	return c.tcp != nil && c.tcp.hasClosed()
}

// outlastHalfClose returns a request's context, changed to last for up to maxSlowRequest after a half-close.
func (c *clientConn) outlastHalfClose(request context.Context) (context.Context, func()) {
	if c == nil {
		return request, func() {}
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(request))
	stop := context.AfterFunc(request, func() {
		defer cancel()
		if c.clientIsGone() {
			return
		}
		select {
		case <-ctx.Done():
		case <-c.closed:
		case <-time.After(maxSlowRequest):
		}
	})
	return ctx, func() { stop(); cancel() }
}
