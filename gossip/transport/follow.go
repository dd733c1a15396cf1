package transport

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Hints are what a transport's owner knows about the address to advertise.
type Hints struct {
	// Saved is the address of the node's last run as a member. The node returns to it when the host has it.
	Saved netip.Addr
	// Allowed are the networks to prefer.
	Allowed []netip.Prefix
	// Seeds select the address by their routes, until there are Members.
	Seeds []netip.AddrPort
	// Members are other members. If most have IPv4 addresses, a node on IPv6 follows them.
	Members []netip.AddrPort
}

// MaxHints is how many of Hints.Seeds and of Hints.Members count.
const MaxHints = 64

// selection holds the inputs of choose between its calls. mu guards all fields.
type selection struct {
	mu             sync.Mutex
	last           choice
	allowed        []netip.Prefix
	seeds, members []netip.AddrPort
	seen           []hostAddr // the host's addresses when last was chosen; nil if it must be chosen again
	seenAt         time.Time
	facing         netip.Addr // see FacingMembers
}

// routesLast is how long interfaces and routes, which cost more to read than addresses, are assumed to be unchanged.
const routesLast = 30 * time.Second

// ErrAddressGone is wrapped by Follow's error if no interface has the advertised address and none can replace it.
var ErrAddressGone = errors.New("the advertised address is no longer on any interface of this machine")

// Hint sets the hints that are not empty, for the next call of Follow. The transport keeps the slices.
func (t *Transport) Hint(h Hints) {
	s := &t.selection
	s.mu.Lock()
	defer s.mu.Unlock()
	if h.Saved.IsGlobalUnicast() {
		s.last.saved, s.seen = h.Saved, nil
	}
	if len(h.Allowed) > 0 {
		s.allowed, s.seen = h.Allowed, nil
	}
	if len(h.Seeds) > 0 {
		s.seeds, s.seen = h.Seeds, nil
	}
	if len(h.Members) > 0 && !slices.Equal(h.Members, s.members) {
		s.members, s.seen = h.Members, nil
	}
}

// Follow rereads this host's addresses, which may appear late or change, and returns the one to advertise from now on.
// It keeps the current address unless the Hints call for another, or it is a loopback or container bridge address and
// other hosts can now reach another. If the address is gone, it selects another on the same interface, or else the
// default route's, unless the host had that all along on a network without Hints.Members.
// If Config.Bind names an interface, the transport then listens on the new address.
//
// After an error, nothing has changed. Follow is cheap if the addresses and hints are unchanged.
func (t *Transport) Follow() (netip.Addr, error) {
	s := &t.selection
	s.mu.Lock()
	defer s.mu.Unlock()
	if bound := t.bound(); !bound.IsUnspecified() && t.boundInterface() == "" {
		if !canBind(bound) {
			return netip.Addr{}, fmt.Errorf("%w (%v)", ErrAddressGone, bound)
		}
		return bound, nil
	}
	addrs, err := readAddrs()
	if s.seen != nil && slices.Equal(addrs, s.seen) && time.Since(s.seenAt) < routesLast {
		return s.last.addr, nil
	}
	host, errInterfaces := describe(addrs)
	if err = errors.Join(err, errInterfaces); err != nil {
		if s.last.addr.IsValid() { // nothing shows that it is gone
			return s.last.addr, nil
		}
		return netip.Addr{}, fmt.Errorf("cannot read the addresses of this machine: %w", err)
	}
	now := t.situation(host)
	next, ok := choose(now)
	switch {
	case !ok && s.last.addr.IsValid():
		return netip.Addr{}, now.errGone()
	case !ok: // even the loopback interface is down
		next.addr = t.Loopback().Addr()
	case t.boundInterface() != "" && next.addr != t.bound():
		if err := t.rebind(next.addr); err != nil {
			return netip.Addr{}, fmt.Errorf("%w (%v), and it %w", ErrAddressGone, s.last.addr, err)
		}
	}
	if now.last = next; now.sendsFromAnother() {
		t.source.Store(new(sendFrom(next.addr)))
	} else {
		t.source.Store(nil)
	}
	s.facing = now.facingMembers()
	if s.last, s.seen = next, nil; next.routable() && next.iface == next.home { // a stand-in may only lack a route
		s.seen, s.seenAt = addrs, time.Now()
	}
	return next.addr, nil
}

// errGone also names the address that only Config.Candidates keep from replacing the lost one, as after a new lease.
func (s situation) errGone() error {
	s.among = nil
	if next, ok := choose(s); ok {
		return fmt.Errorf("%w (%v), which now has %v", ErrAddressGone, s.last.addr, next.addr)
	}
	return fmt.Errorf("%w (%v)", ErrAddressGone, s.last.addr)
}

// FacingMembers returns this host's address on the cluster's network, if Follow has kept one on another network, and
// otherwise the zero Addr. That happens if the host got the better one only after it had joined.
func (t *Transport) FacingMembers() netip.Addr {
	t.selection.mu.Lock()
	defer t.selection.mu.Unlock()
	return t.selection.facing
}

// situation reads the routes. t.selection.mu is held.
func (t *Transport) situation(host []hostAddr) situation {
	s := &t.selection
	now := situation{
		iface: t.boundInterface(), among: t.cfg.Candidates, allowed: s.allowed, last: s.last,
		host: host, seeds: routesTo(s.seeds), members: routesTo(s.members),
	}
	if t.widened {
		now.families = ipv4First
	} else if t.bound() == netip.IPv4Unspecified() {
		now.families = onlyIPv4
	}
	return now
}

// boundInterface returns Config.Bind if that names an interface.
func (t *Transport) boundInterface() string {
	if _, err := netip.ParseAddr(t.cfg.Bind); err == nil {
		return ""
	}
	return t.cfg.Bind
}

func (t *Transport) rebind(addr netip.Addr) error {
	socks, err := openSockets(addr, t.port, t.cfg.Logger)
	if err != nil {
		return err
	}
	t.mu.Lock()
	if t.down {
		t.mu.Unlock()
		return errors.Join(errDown, socks.close())
	}
	before := t.use(socks)
	t.mu.Unlock()
	_ = before.close() // the new sockets are in use either way
	return nil
}

// Prefer makes Follow return that address while the host has it, and reports whether it will. It refuses a loopback,
// link-local, temporary or virtual address, and any address unless the transport is bound to a wildcard. If the host
// lacks Hints.Saved now, Follow still returns to that when it appears. The preference for an IPv6 address ends when
// another of Hints.Members uses IPv4.
//
// With otherInterface, it also refuses a second address of the current interface and family, which may be a virtual IP
// of a program such as keepalived.
func (t *Transport) Prefer(addr netip.Addr, otherInterface bool) bool {
	if _, err := t.ownAddr(); err != nil || !t.bound().IsUnspecified() {
		return false
	}
	host, _ := readHost() // without a list, the address is not found
	s := &t.selection
	s.mu.Lock()
	defer s.mu.Unlock()
	trial := t.situation(host)
	if find(host, s.last.addr).noLink && trial.onOtherNetwork(find(host, addr)) {
		return false
	}
	trial.last.onIPv4 = trial.membersOnIPv4()
	if trial.last.proven = addr; find(host, s.last.saved).addr.IsValid() {
		trial.last.saved = addr
	}
	next, ok := choose(trial)
	chosen := ok && next.addr == addr && next.routable()
	if !chosen || otherInterface && next.sharesLink(s.last.hostAddr) {
		return false
	}
	s.last, s.seen = next, nil
	return true
}
