package transport

import (
	"net"
	"net/netip"
	"time"
)

// tlsHandshake is the first byte of a TLS connection. memberlist has no message of that type.
const tlsHandshake = 22

// SetTLS sets a function that chooses the handler of an inbound stream that begins with a TLS handshake. If it returns
// nil, the stream is refused like any other that is not memberlist's. The stream keeps its place and its time limit.
func (t *Transport) SetTLS(choose func(from netip.Addr) func(net.Conn) error) { t.tls.Store(&choose) }

// serveTLS reports whether the stream had a handler, which has then returned.
func (t *Transport) serveTLS(s *stream) bool {
	choose := t.tls.Load()
	if choose == nil {
		return false
	}
	if first, err := s.src.Peek(1); err != nil || first[0] != tlsHandshake {
		return false
	}
	handle := (*choose)(s.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap())
	if handle == nil {
		return false
	}
	if err := handle(rawStream{s}); err != nil {
		t.quiet.drop(StreamRefused).Stringer("from", s.RemoteAddr()).Err(err).Msg("a TLS exchange failed")
		// Closing a connection with unread bytes would reset it, and the reset could overtake the alert.
		_ = s.drain(time.Now().Add(drainTimeout))
	}
	return true
}

// rawStream is a stream whose content is not memberlist's, and so is not inspected.
type rawStream struct{ *stream }

func (r rawStream) Read(p []byte) (int, error) { return r.src.Read(p) }
