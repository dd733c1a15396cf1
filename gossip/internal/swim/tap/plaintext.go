package tap

import (
	"net"
	"net/netip"
	"sync"
	"time"

	"heartbeat/gossip/wire"
)

// The first host of a cluster without a key has no seeds, so without saved state it looks like the founder of a new
// cluster, and generates a key. Its former members then keep contacting it in plain text, which is the only sign of the
// split. A node looks for that sign only while it is alone, so a cluster pays nothing.

const (
	// plaintextSpan is for how many probe intervals attempts to join must go on. A single one is no split. A ping counts
	// at once: it comes from a node that misses this one as a member or seed, and that backs off for long after it.
	plaintextSpan = 2
	// plaintextMemory outlasts the ten minutes for which members search for a seed that has left.
	plaintextMemory = time.Hour
)

// plaintextPeers records the contacts of peers without a key.
type plaintextPeers struct {
	mu          sync.Mutex
	first, last time.Time
	from        netip.Addr
	pinged      bool
}

func (p *plaintextPeers) note(from net.Addr, ping bool) {
	addr, err := netip.ParseAddrPort(from.String())
	if err != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if now.Sub(p.last) > plaintextMemory {
		p.first, p.pinged = now, false
	}
	p.pinged = p.pinged || ping
	p.last = now
	p.from = addr.Addr().Unmap()
}

// PlaintextPeer returns the latest of the peers without a key that have kept contacting this node, if it is alone.
func (t *Tap) PlaintextPeer() (from netip.Addr, found bool) {
	if !t.watchesPlaintext() {
		return netip.Addr{}, false
	}
	p := &t.plaintext
	p.mu.Lock()
	defer p.mu.Unlock()
	repeated := p.pinged || p.last.Sub(p.first) >= plaintextSpan*t.cfg.ProbeInterval
	return p.from, repeated && time.Since(p.last) < plaintextMemory
}

func (t *Tap) watchesPlaintext() bool { return t.engineKey() != nil && t.cfg.PeerTable.Held() <= 1 }

// inspectUnreadable notes a packet that no key decrypts if it is a ping of this cluster in plain text.
func (t *Tap) inspectUnreadable(packet []byte, from net.Addr) {
	if from == nil || !t.watchesPlaintext() {
		return
	}
	ping := false
	err := t.keyless.Peek(packet, func(s wire.Seen) { ping = ping || (s.Kind == wire.Ping && s.Checkup == nil) })
	if err == nil && ping {
		t.plaintext.note(from, true)
	}
}

// inspectStream returns a stream that notes a state exchange in plain text.
func (t *Tap) inspectStream(conn net.Conn) net.Conn {
	if !t.watchesPlaintext() {
		return conn
	}
	return &inspectedStream{Conn: conn, peers: &t.plaintext}
}

// inspectedStream is not safe for concurrent reads, which memberlist does not need.
type inspectedStream struct {
	net.Conn
	peers   *plaintextPeers
	opening wire.Opening
	noted   bool
}

func (s *inspectedStream) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if !s.noted {
		_, _ = s.opening.Write(p[:n]) // it never fails
		s.noted = s.opening.Unencrypted()
		if s.noted {
			s.peers.note(s.RemoteAddr(), false)
		}
	}
	return n, err
}
