package peers

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Residents are the members that memberlist holds at one address.
type Residents struct {
	All           int
	Agents, Plain int // those that are not in doubt
}

// fromLocked returns the index of the first member at or after the address.
func (b *PeerTable) fromLocked(addr netip.AddrPort) int {
	i, _ := slices.BinarySearchFunc(b.byAddr, addr, func(e *entry, addr netip.AddrPort) int { return PlainAddr(e.addr).Compare(addr) })
	return i
}

// indexLocked returns the entry's index in byAddr, or -1.
func (b *PeerTable) indexLocked(e *entry) int {
	if e == nil {
		return -1
	}
	addr := PlainAddr(e.addr)
	for i := b.fromLocked(addr); i < len(b.byAddr) && PlainAddr(b.byAddr[i].addr) == addr; i++ {
		if b.byAddr[i] == e {
			return i
		}
	}
	return -1
}

// listLocked adds an entry to byAddr. Its address must not change until unlistLocked.
func (b *PeerTable) listLocked(e *entry) {
	b.byAddr = insert(b.byAddr, b.fromLocked(PlainAddr(e.addr)), e)
	if e.plain && !e.doubted {
		b.plain++
	}
}

func (b *PeerTable) unlistLocked(e *entry) (listed bool) {
	i := b.indexLocked(e)
	if i >= 0 {
		b.byAddr = slices.Delete(b.byAddr, i, i+1)
		if e.plain && !e.doubted {
			b.plain--
		}
	}
	return i >= 0
}

func (b *PeerTable) atLocked(addr netip.AddrPort) (there Residents) {
	for i := b.fromLocked(addr); i < len(b.byAddr) && PlainAddr(b.byAddr[i].addr) == addr; i++ {
		there.All++
		switch e := b.byAddr[i]; {
		case e.doubted:
		case e.agent:
			there.Agents++
		default:
			there.Plain++
		}
	}
	return there
}

// Doubt notes whether a member that memberlist still holds is failed here. A new doubt ends an earlier Vouch for its
// address, which a stranger may take from now on.
func (b *PeerTable) Doubt(name string, doubted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil && e.doubted != doubted && b.unlistLocked(e) {
		e.doubted = doubted
		b.listLocked(e)
		if doubted {
			b.Vouch(e.addr, time.Time{})
		}
	}
}

// Trusts reports whether memberlist holds the member, and it is not in doubt.
func (b *PeerTable) Trusts(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	return e != nil && e.held() && !e.doubted
}

// HasOther reports whether a member of another name is at the address.
func (b *PeerTable) HasOther(name string, addr netip.AddrPort) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	others := b.atLocked(addr).All
	if e := b.entries.get(name); b.indexLocked(e) >= 0 && PlainAddr(e.addr) == addr {
		others--
	}
	return others > 0
}

// AddressOf returns where memberlist holds the member; false if it does not, and for this node.
func (b *PeerTable) AddressOf(name string) (netip.AddrPort, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); b.indexLocked(e) >= 0 {
		return PlainAddr(e.addr), true
	}
	return netip.AddrPort{}, false
}

// NameAt returns the member at the address, or "" unless there is exactly one.
func (b *PeerTable) NameAt(addr netip.AddrPort) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.atLocked(addr).All != 1 {
		return ""
	}
	return b.byAddr[b.fromLocked(addr)].name
}

// Has reports whether a member is at the address; port 0 stands for any.
func (b *PeerTable) Has(addr netip.AddrPort) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := b.fromLocked(addr)
	if i == len(b.byAddr) {
		return false
	}
	first := PlainAddr(b.byAddr[i].addr)
	return first == addr || addr.Port() == 0 && first.Addr() == addr.Addr()
}

// PlainMembers counts the members that run memberlist without heartbeat, except those that may have failed.
func (b *PeerTable) PlainMembers() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.plain
}

// At returns the members at the address, and whether it is vouched for.
func (b *PeerTable) At(addr netip.AddrPort) (there Residents, vouched bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.atLocked(addr), b.vouchedFor(addr)
}

// vouches are addresses at which a heartbeat node is believed to run although memberlist has given its member up.
// Anyone can send the messages that cause this, so there are about maxVouched at most. The zero value is ready.
type vouches struct {
	mu      sync.RWMutex
	vouched map[netip.AddrPort]time.Time // guarded by mu; until when
	sweepAt int                          // guarded by mu; the size at which expired ones are removed
}

func (p *vouches) vouchedFor(addr netip.AddrPort) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	until, vouched := p.vouched[addr]
	return vouched && time.Now().Before(until)
}

// maxVouched is more than come back at once when a large partition ends.
const maxVouched = 16384

// Vouch records that a heartbeat node runs at the address. It periodically drops expired entries, and all entries if
// too many remain. Real nodes are then vouched for again.
func (p *vouches) Vouch(addr netip.AddrPort, until time.Time) {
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
