package transport

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// ErrNoInterface is in the chain of New's error when Config.Bind names no interface.
var ErrNoInterface = errors.New("neither an IP address nor an interface of this machine")

// bindAddr turns Config.Bind into an address: an IP or the name of an interface.
func bindAddr(bind string, candidates []netip.Addr) (netip.Addr, error) {
	if addr, err := netip.ParseAddr(bind); err == nil {
		return addr.Unmap(), nil
	}
	if _, err := net.InterfaceByName(bind); err != nil {
		return netip.Addr{}, fmt.Errorf("cannot listen on %q: it is %w, which has %s", bind, ErrNoInterface, interfaceNames())
	}
	host, err := readHost()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("cannot listen on interface %s: reading its addresses failed: %w", bind, err)
	}
	if chosen, ok := choose(situation{iface: bind, among: candidates, host: host}); ok {
		return chosen.addr, nil
	}
	return netip.Addr{}, fmt.Errorf("cannot listen on interface %s: it has only link-local or tentative addresses", bind)
}

// Select returns the address that a transport with this Config.Bind and these Config.Candidates would advertise before
// it has any Hints. It returns the zero Addr if the host has no such address.
func Select(bind string, candidates []netip.Addr) netip.Addr {
	s := situation{among: candidates, families: ipv4First}
	switch bound, err := netip.ParseAddr(bind); {
	case err != nil:
		s.iface = bind
	case bound.IsUnspecified():
	case len(candidates) == 0 || slices.Contains(candidates, bound.Unmap()):
		return bound.Unmap()
	default:
		return netip.Addr{}
	}
	s.host, _ = readHost() // without a list, no address is found
	chosen, _ := choose(s)
	return chosen.addr
}

func interfaceNames() string {
	ifaces, err := net.Interfaces()
	if err != nil || len(ifaces) == 0 {
		return "no usable interfaces"
	}
	var names []string
	for _, i := range ifaces {
		names = append(names, i.Name)
	}
	return strings.Join(names, ", ")
}

// FinalAdvertiseAddr returns the address and port at which other nodes reach this one. If ip is set, it is used as
// given, with port or, if that is 0, the bound port. Otherwise the result is the bound address and port, and port is
// ignored, because memberlist passes its default port even if another is bound.
//
// If the transport is bound to a wildcard, it selects an address of this host: a private one (the default route's
// first, container bridges last), else a global one, else loopback. The result changes only when Follow finds another.
func (t *Transport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	if ip == "" {
		addr, err := t.ownAddr()
		return netIP(addr), t.Port(), err
	}
	addr, err := netip.ParseAddr(ip)
	switch {
	case err != nil:
		return nil, 0, fmt.Errorf("cannot advertise %q: it is not an IP address", ip)
	case addr.IsUnspecified():
		return nil, 0, fmt.Errorf("cannot advertise %q: other nodes cannot send to a wildcard address", ip)
	case port < 0 || port > 65535:
		return nil, 0, fmt.Errorf("cannot advertise port %d: it is not between 0 and 65535", port)
	case port == 0:
		port = t.Port()
	}
	return netIP(addr), port, nil
}

// netIP returns addr in its shortest form, as memberlist expects it; nil when it is not valid.
func netIP(addr netip.Addr) net.IP { return addr.Unmap().WithZone("").AsSlice() }

func (t *Transport) ownAddr() (netip.Addr, error) {
	bound := t.bound()
	if !bound.IsUnspecified() {
		return bound, nil
	}
	t.selection.mu.Lock()
	last := t.selection.last.addr
	t.selection.mu.Unlock()
	if last.IsValid() {
		return last, nil
	}
	return t.Follow()
}
