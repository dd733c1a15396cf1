package tap

import (
	"net"
	"net/netip"
	"sync"
	"time"

	"heartbeat/gossip/wire"
)

// The first host of a cluster has no seeds, so without its saved state it looks like the founder of a new cluster, and
// generates a key. Its former members then keep contacting it with their key or in plain text, which is its only sign
// of the split. A node looks for that sign only while it is alone, so a cluster pays nothing and no stranger alarms it.

const (
	// contactSpan is for how many probe intervals attempts to join must go on. A single one is no split. A ping in
	// plain text counts at once: it comes from a node that misses this one as a member or seed, and that backs off for
	// long after it.
	contactSpan = 2
	// plaintextMemory outlasts the ten minutes for which members search for a seed that has left.
	plaintextMemory = time.Hour
	// otherKeyMemory can be shorter, because members with a key repeat their contact: see joining/otherkey.go.
	otherKeyMemory = 5 * time.Minute
	// otherKeyContacts is more than an operator makes who repeats a failed join.
	otherKeyContacts = 3
	// maxInspected has room for a request for the member list, and for the state of a peer with a few dozen members.
	maxInspected = 8 << 10
)

// contacts records the contacts of peers that this node cannot read.
type contacts struct {
	memory time.Duration
	least  int // how many show that a peer keeps trying

	mu          sync.Mutex
	first, last time.Time
	from        netip.Addr
	count       int
	pinged      bool
}

func (c *contacts) note(from net.Addr, ping bool) {
	addr, err := netip.ParseAddrPort(from.String())
	if err != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(c.last) > c.memory {
		c.first, c.count, c.pinged = now, 0, false
	}
	c.count++
	c.pinged = c.pinged || ping
	c.last = now
	c.from = addr.Addr().Unmap()
}

// PlaintextPeer returns the latest of the peers without a key that have kept contacting this node, if it is alone.
func (t *Tap) PlaintextPeer() (from netip.Addr, found bool) { return t.persistentPeer(&t.plaintext) }

// PeerWithOtherKey is PlaintextPeer for peers with another key.
func (t *Tap) PeerWithOtherKey() (from netip.Addr, found bool) { return t.persistentPeer(&t.otherKey) }

func (t *Tap) persistentPeer(c *contacts) (from netip.Addr, found bool) {
	if !t.aloneWithKey() {
		return netip.Addr{}, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	repeated := c.pinged || c.last.Sub(c.first) >= contactSpan*t.cfg.ProbeInterval
	return c.from, repeated && c.count >= c.least && time.Since(c.last) < c.memory
}

func (t *Tap) aloneWithKey() bool { return t.engineKey() != nil && t.cfg.PeerTable.Held() <= 1 }

// inspectUnreadable notes a packet that no key decrypts if it is a ping of this cluster in plain text. Any other packet
// may be noise.
func (t *Tap) inspectUnreadable(packet []byte, from net.Addr) {
	if from == nil || !t.aloneWithKey() {
		return
	}
	ping := false
	err := t.keyless.Peek(packet, func(s wire.Seen) { ping = ping || (s.Kind == wire.Ping && s.Checkup == nil) })
	if err == nil && ping {
		t.plaintext.note(from, true)
	}
}

// NoteForeign takes the source of a stream with another cluster name. A host that got its cluster's name from an
// invitation loses it together with the key.
func (t *Tap) NoteForeign(from net.Addr) {
	if t.cfg.Cluster == "" && t.aloneWithKey() {
		t.otherKey.note(from, false)
	}
}

// inspectStream returns a stream that notes a state exchange in plain text, or a message under another key.
func (t *Tap) inspectStream(conn net.Conn) net.Conn {
	if !t.aloneWithKey() {
		return conn
	}
	return &inspectedStream{Conn: conn, tap: t}
}

// inspectedStream is not safe for concurrent reads, which memberlist does not need.
type inspectedStream struct {
	net.Conn
	tap     *Tap
	opening wire.Opening
	read    []byte
	done    bool
}

func (s *inspectedStream) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if !s.done {
		s.done = s.inspect(p[:n])
	}
	return n, err
}

func (s *inspectedStream) inspect(more []byte) (done bool) {
	_, _ = s.opening.Write(more) // it never fails
	if s.opening.Unencrypted() {
		s.tap.plaintext.note(s.RemoteAddr(), false)
		return true
	}
	if len(s.read)+len(more) > maxInspected {
		return true
	}
	s.read = append(s.read, more...)
	_, encrypted, err := wire.UnwrapStream(s.read, s.tap.cfg.Cluster, s.tap.cfg.Keys())
	if encrypted && err != nil {
		s.tap.otherKey.note(s.RemoteAddr(), false)
	}
	return encrypted
}
