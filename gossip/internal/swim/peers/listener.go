package peers

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"heartbeat/membership"
)

// Listener notices the packets of members that are suspect. Its zero value is ready.
type Listener struct {
	mu     sync.Mutex
	byName map[string]*listened           // guarded by mu; suspects
	byAddr map[netip.AddrPort][]*listened // guarded by mu; the same members
}

// listened is a suspect to listen for.
type listened struct {
	name  string
	addr  netip.AddrPort
	at    time.Time // when it was reported last
	taken bool      // another member has its address now
}

// reportEvery limits how often one suspect is reported. Repeats are needed because the core's evidence may restart.
const reportEvery = 100 * time.Millisecond

// Note records the member's new state.
func (l *Listener) Note(m membership.Member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if old := l.byName[m.Name]; old != nil {
		delete(l.byName, m.Name)
		rest := slices.DeleteFunc(l.byAddr[old.addr], func(s *listened) bool { return s == old })
		if l.byAddr[old.addr] = rest; len(rest) == 0 {
			delete(l.byAddr, old.addr)
		}
		if len(l.byName) == 0 { // a map keeps the size of the largest mass failure
			l.byName, l.byAddr = nil, nil
		}
	}
	if m.State == membership.Suspect && !m.Local {
		if l.byName == nil {
			l.byName, l.byAddr = make(map[string]*listened), make(map[netip.AddrPort][]*listened)
		}
		s := &listened{name: m.Name, addr: m.Addr}
		l.byName[m.Name] = s
		l.byAddr[m.Addr] = append(l.byAddr[m.Addr], s)
	}
}

// Take records that the named member is at addr, so packets from there no longer count for other suspects. A process
// that restarted under a new name announces that in its first packets, before it is a member.
func (l *Listener) Take(name string, addr netip.AddrPort) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.byAddr[addr] {
		s.taken = s.taken || s.name != name
	}
}

// Heard records a packet, and returns the suspect that sent it and the address. The name is empty if the sender is no
// suspect, is ambiguous, or was reported within reportEvery.
func (l *Listener) Heard(from net.Addr, at time.Time) (string, netip.AddrPort) {
	udp, ok := from.(*net.UDPAddr)
	if !ok {
		return "", netip.AddrPort{}
	}
	addr := PlainAddr(udp.AddrPort())
	if at.IsZero() { // a transport that sets no timestamps
		at = time.Now()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	there := l.byAddr[addr]
	if len(there) != 1 || there[0].taken || at.Sub(there[0].at) < reportEvery {
		return "", addr
	}
	there[0].at = at
	return there[0].name, addr
}
