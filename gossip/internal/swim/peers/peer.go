package peers

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/memberlist"

	"heartbeat/membership"
)

// CheckPeer returns why a member must not be admitted, or nil.
func CheckPeer(m *memberlist.Node) error {
	switch {
	case len(m.Meta) > memberlist.MetaMaxSize:
		return fmt.Errorf("its metadata has %d bytes; the limit is %d", len(m.Meta), memberlist.MetaMaxSize)
	case !Usable(AddrOf(m)):
		return fmt.Errorf("%v port %d is not a valid address", m.Addr, m.Port)
	case !SpeaksOurs(versionsOf(m)):
		return fmt.Errorf("it speaks protocol %d of %d to %d, delegate protocol %d of %d to %d, which this node does not support",
			m.PCur, m.PMin, m.PMax, m.DCur, m.DMin, m.DMax)
	}
	return CheckName(m.Name)
}

// Usable tells whether a member can have the address.
func Usable(addr netip.AddrPort) bool {
	return addr.IsValid() && addr.Port() != 0 && !addr.Addr().Unmap().IsUnspecified()
}

// CheckName validates a peer's name. It is more lenient than the rule for a node's own name, because plain memberlist
// nodes follow other rules, but it rejects anything that would garble a terminal.
func CheckName(name string) error {
	switch {
	case name == "" || len(name) > membership.MaxNameBytes:
		return fmt.Errorf("its name has %d bytes; it must have 1 to %d", len(name), membership.MaxNameBytes)
	case !utf8.ValidString(name):
		return errors.New("its name is not valid UTF-8")
	case strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }):
		return errors.New("its name contains control characters")
	}
	return nil
}

// SpeaksOurs reports whether the member's protocol versions are compatible with all current nodes. memberlist checks
// its whole table in each state exchange, and one incompatible member makes every exchange fail.
func SpeaksOurs(versions [6]uint8) bool {
	pMin, pMax, pCur, dMin, dCur := versions[0], versions[1], versions[2], versions[3], versions[5]
	protocol := pMin != 0 && pMin <= memberlist.ProtocolVersionMin && pMax >= memberlist.ProtocolVersionMax &&
		pCur >= memberlist.ProtocolVersionMin && pCur <= memberlist.ProtocolVersionMax
	return protocol && dMin == 0 && dCur == 0
}

// versionsOf are the member's versions in the order in which they travel.
func versionsOf(m *memberlist.Node) [6]uint8 {
	return [6]uint8{m.PMin, m.PMax, m.PCur, m.DMin, m.DMax, m.DCur}
}

// AddrOf returns the member's address as memberlist compares it, for which an IPv4-mapped IPv6 address is distinct.
func AddrOf(m *memberlist.Node) netip.AddrPort {
	ip, _ := netip.AddrFromSlice(m.Addr)
	return netip.AddrPortFrom(ip, m.Port)
}

// PeerAddr returns the member's address with IPv4 unmapped, for all other uses.
func PeerAddr(m *memberlist.Node) netip.AddrPort {
	addr := AddrOf(m)
	return netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
}
