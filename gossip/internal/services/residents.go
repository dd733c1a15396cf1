package services

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/internal/services/service"
	"heartbeat/membership"
)

// watchers is the number of members that probe a target every second on behalf of all.
const watchers = 3

// residents is an immutable index of the members in one view.
type residents struct {
	version uint64
	byName  map[string]service.Resident
	byIP    map[netip.Addr][]service.Resident // those that are up
	ring    []ringMember                      // those that are alive, by hash
}

type ringMember struct {
	hash  uint64
	name  string
	local bool
}

// update returns the index of a later view.
func (r residents) update(view *membership.View, now time.Time) residents {
	if r.byName != nil && r.version == view.Version() {
		return r
	}
	next := residents{
		version: view.Version(),
		byName:  make(map[string]service.Resident, view.Len()),
		byIP:    make(map[netip.Addr][]service.Resident, view.Len()),
	}
	up := func(s membership.State) bool { return s == membership.Alive || s == membership.Suspect }
	for m := range view.All() {
		at, known := r.byName[m.Name]
		switch {
		case !known:
			at.Arrived, at.Up = m.FirstSeen, m.FirstSeen
		case at.Addr.Addr() != m.Addr.Addr():
			at.Arrived, at.Up = now, now
		case at.Addr != m.Addr, !up(at.State):
			at.Up = now
		}
		at.Name, at.Addr, at.State, at.Local = m.Name, m.Addr, m.State, m.Local
		next.byName[m.Name] = at
		if ip := m.Addr.Addr().Unmap(); up(m.State) {
			next.byIP[ip] = append(next.byIP[ip], at)
		}
		if m.State == membership.Alive {
			next.ring = append(next.ring, ringMember{board.HashName(m.Name), m.Name, m.Local})
		}
	}
	slices.SortFunc(next.ring, func(a, b ringMember) int { return cmp.Compare(a.hash, b.hash) })
	return next
}

// watches reports whether this node is a watcher of the target with that hash. Consistent hashing keeps the choice
// nearly the same on nodes whose views differ.
func (r residents) watches(target uint64) bool {
	first, _ := slices.BinarySearchFunc(r.ring, target, func(m ringMember, h uint64) int { return cmp.Compare(m.hash, h) })
	for i := range min(watchers, len(r.ring)) {
		if r.ring[(first+i)%len(r.ring)].local {
			return true
		}
	}
	return false
}
