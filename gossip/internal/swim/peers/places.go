package peers

import (
	"maps"
	"net/netip"
	"sync"
	"time"
)

// places tell whose an address is, for the transport's counters, the listener and what is sent there (see audience). They hold the
// members that the engine holds, so they are as bounded as the engine's table. The zero value is ready.
type places struct {
	mu    sync.RWMutex
	addrs map[netip.AddrPort]Residents // guarded by mu
	hosts map[netip.Addr]int           // guarded by mu; how many members are there, whatever their port
	plain int                          // guarded by mu; how many members are plain memberlists and not in doubt

	// vouched are addresses of members that the engine has given up, where nodes of this package run nevertheless, and until when that
	// is believed; about maxVouched at most, for anyone can send what makes this node believe it.
	vouched map[netip.AddrPort]time.Time // guarded by mu
	sweepAt int                          // guarded by mu; how many there are when those that are over are forgotten
}

// resident is a member with what is known of whoever has its address. The zero one is nobody.
type resident struct {
	addr    netip.AddrPort // as PlainAddr writes it
	agent   bool           // it is a node of this package, and no plain memberlist
	doubted bool           // it is held failed here, though not by the engine yet: somebody else may have its address
}

// Residents are the members with one address.
type Residents struct {
	All           int
	Agents, Plain int // those that are not in doubt
}

func (r *Residents) add(who resident, by int) {
	r.All += by
	switch {
	case who.doubted:
	case who.agent:
		r.Agents += by
	default:
		r.Plain += by
	}
}

// move counts a member no longer as it was, and as it is now.
func (p *places) move(was, is resident) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.countLocked(was, -1)
	p.countLocked(is, 1)
}

func (p *places) countLocked(who resident, by int) {
	if who == (resident{}) {
		return
	}
	if p.addrs == nil {
		p.addrs, p.hosts = make(map[netip.AddrPort]Residents), make(map[netip.Addr]int)
	}
	there := p.addrs[who.addr]
	p.plain -= there.Plain
	there.add(who, by)
	p.plain += there.Plain
	if p.addrs[who.addr] = there; there.All == 0 {
		delete(p.addrs, who.addr)
	}
	if p.hosts[who.addr.Addr()] += by; p.hosts[who.addr.Addr()] == 0 {
		delete(p.hosts, who.addr.Addr())
	}
}

// Has reports whether a member is at the address; port 0 stands for any.
func (p *places) Has(addr netip.AddrPort) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if addr.Port() == 0 {
		return p.hosts[addr.Addr()] > 0
	}
	return p.addrs[addr].All > 0
}

// PlainMembers returns how many members are plain memberlists, as far as nobody doubts it.
func (p *places) PlainMembers() int {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.plain
}

// At returns who is at the address, and whether somebody vouches for it.
func (p *places) At(addr netip.AddrPort) (there Residents, vouched bool) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	until, vouched := p.vouched[addr]
	return p.addrs[addr], vouched && time.Now().Before(until)
}

// maxVouched is more than come back at once when a large partition ends.
const maxVouched = 16384

// Vouch notes that a node of this package runs at the address. It forgets now and then what is over, and all when that leaves too many: who is real is
// vouched for again.
func (p *places) Vouch(addr netip.AddrPort, until time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.vouched == nil {
		p.vouched = make(map[netip.AddrPort]time.Time)
	}
	if len(p.vouched) >= p.sweepAt {
		now := time.Now()
		maps.DeleteFunc(p.vouched, func(_ netip.AddrPort, until time.Time) bool { return !now.Before(until) })
		if len(p.vouched) > maxVouched/2 {
			clear(p.vouched)
		}
		p.sweepAt = 2*len(p.vouched) + 64
	}
	p.vouched[PlainAddr(addr)] = until
}

// PlainAddr is how the transport writes addresses: IPv4 not mapped into IPv6, and without a zone.
func PlainAddr(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}
