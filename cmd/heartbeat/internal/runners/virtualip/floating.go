// Package virtualip keeps virtual IPs on this host for as long as a lease lasts.
//
// Each address has a lifetime that ends before the lease does, so the kernel removes it even if this process is stopped
// or killed. Addresses are added as deprecated. That keeps an IPv6 address from becoming the source of outgoing
// connections, and tells a virtual IP from the host's own addresses, for this package and for the agent.
package virtualip

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// MinLease is the shortest lease for a virtual IP. Lifetimes are whole seconds and expire up to lateness late, and the
// shortest one must reach from one renewal to the next.
const MinLease = 3 * time.Second

const (
	// lateness bounds how late the kernel removes an address. It checks lifetimes at most once a second
	// (ADDRCONF_TIMER_FUZZ_MAX), so a change to any other address can postpone the check by that much, plus up to 80 ms
	// of timer granularity.
	lateness = 1100 * time.Millisecond
	// maxLifetime keeps the rounding of the kernel's timer within lateness. Timers beyond 16 s are up to 2 s late.
	maxLifetime = 10 * time.Second
	// slack is the time allowed between reading the clock and the kernel's accepting the address.
	slack = 100 * time.Millisecond
)

// lifetime returns the longest safe lifetime when a lease has this much left, or 0 if there is none.
func lifetime(left time.Duration) time.Duration {
	return max(0, min(left-lateness-slack, maxLifetime).Truncate(time.Second))
}

// Spec is a virtual IP with its prefix length, and the interface that gets it.
type Spec struct {
	Prefix    netip.Prefix
	Interface string
}

// ParseAddress reads an address with an optional prefix length. The default is /32 or /128, as in keepalived and ip(8).
func ParseAddress(text string) (netip.Prefix, error) {
	if ip, err := netip.ParseAddr(text); err == nil && ip.Zone() == "" {
		return netip.PrefixFrom(ip, ip.BitLen()), nil
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil {
		hint := ""
		if strings.ContainsAny(text, " %") { // keepalived's "10.0.0.9 dev eth0", or a zone
			hint = "; give the interface separately, with dev"
		}
		return prefix, fmt.Errorf("%.80q is not an address such as 10.0.0.9, 10.0.0.9/24 or fd00::9/64%s", text, hint)
	}
	return prefix, nil
}

// Parse pairs addresses with interfaces: one interface for all, or one for each.
func Parse(addresses, interfaces []string) ([]Spec, error) {
	var specs []Spec
	for _, text := range addresses {
		prefix, err := ParseAddress(text)
		if err != nil {
			return nil, err
		}
		switch ip := prefix.Addr(); {
		case ip.IsUnspecified() || ip.IsMulticast() || ip.Is4In6() || prefix.Bits() == 0:
			return nil, fmt.Errorf("%s cannot be a virtual IP: give an unused unicast address of your subnet", prefix)
		case slices.ContainsFunc(specs, func(s Spec) bool { return s.Prefix.Addr() == ip }):
			return nil, fmt.Errorf("%s is given twice", ip)
		}
		specs = append(specs, Spec{Prefix: prefix})
	}
	switch len(interfaces) {
	case 0:
		return nil, fmt.Errorf("--dev is missing: name the interface for %s; `ip -brief address` lists them", addresses[0])
	case 1:
		interfaces = slices.Repeat(interfaces, len(specs))
	case len(specs):
	default:
		return nil, fmt.Errorf("--dev is given %d times: give it once, or once for each address", len(interfaces))
	}
	for i := range specs {
		specs[i].Interface = interfaces[i]
	}
	return specs, nil
}

// MinLeft is how much of a lease must be left for an address to get the shortest lifetime.
const MinLeft = time.Second + lateness + slack
