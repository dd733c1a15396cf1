package tap

import (
	"cmp"
	"net/netip"
	"sync"
	"time"
)

// A generation of senders ends after this time or at this size, and two generations are kept.
const (
	senderMemory = 90 * time.Second
	maxSenders   = 4096
)

// senders remembers when the last readable packet came from each address.
type senders struct {
	mu            sync.Mutex
	began, last   time.Time
	lastFrom      netip.AddrPort
	latest, older map[netip.AddrPort]time.Time
}

func (s *senders) note(from netip.AddrPort, now time.Time) {
	if now.IsZero() { // a transport that sets no timestamps
		now = time.Now()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest == nil || now.Sub(s.began) > senderMemory || len(s.latest) >= maxSenders {
		s.began, s.older, s.latest = now, s.latest, make(map[netip.AddrPort]time.Time)
	}
	s.latest[from], s.last, s.lastFrom = now, now, from
}

// LastPacket returns when the last readable packet arrived from anybody.
func (t *Tap) LastPacket() time.Time {
	t.senders.mu.Lock()
	defer t.senders.mu.Unlock()
	return t.senders.last
}

// LastSender returns the source of that packet.
func (t *Tap) LastSender() netip.AddrPort {
	t.senders.mu.Lock()
	defer t.senders.mu.Unlock()
	return t.senders.lastFrom
}

// LastHeard returns when the member's last packet arrived. It is zero if that was long ago, or if another member has
// the address too.
func (t *Tap) LastHeard(member string, addr netip.AddrPort) time.Time {
	t.senders.mu.Lock()
	at := cmp.Or(t.senders.latest[addr], t.senders.older[addr])
	t.senders.mu.Unlock()
	if at.IsZero() || t.Taken(addr, member) {
		return time.Time{}
	}
	return at
}
