package peers

import (
	"net/netip"
	"slices"
	"time"
)

// arrivals has the processes that appeared last, newest first. A stamp in each entry would cost more.
type arrivals [16]arrival

type arrival struct {
	name string
	at   stamp
}

func (a *arrivals) add(name string, now time.Time) {
	copy(a[1:], a[:])
	a[0] = arrival{name, stampOf(now)}
}

// within reports whether the member's process may have appeared in that period. After an overflow, any may have.
func (a *arrivals) within(name string, period time.Duration, now time.Time) bool {
	recent := func(x arrival) bool { return x.name == name && x.at.age(now) < period }
	return a[len(a)-1].at.age(now) < period || slices.ContainsFunc(a[:], recent)
}

// Current reports whether the process at that address has been listed without a failure for that long.
func (b *PeerTable) Current(addr netip.AddrPort, period time.Duration) bool {
	name, now := b.NameAt(addr), time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	if e == nil || !e.held() {
		return false
	}
	t := e.troubles()
	if t.suspected || e.doubted || t.refuted.age(now) < time.Second {
		return false // it may have restarted, and memberlist has yet to report the new process
	}
	return t.returned.age(now) >= period && !b.arrivals.within(name, period, now)
}
