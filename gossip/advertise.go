package gossip

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

func checkAdvertise(addr string) error {
	if addr == "" || isHostName(addr) {
		return nil
	}
	if host, port, err := net.SplitHostPort(addr); err == nil && isHostName(host) && isNumber(port) {
		return fmt.Errorf("%q has a port, which is a setting of its own: write %s here and %s as network.advertise_port",
			addr, host, port)
	}
	ip, err := netip.ParseAddr(addr)
	switch {
	case err != nil:
		return fmt.Errorf("%q is not an IP address or a host name", addr)
	case ip.IsUnspecified():
		return fmt.Errorf("%s is not an address that other nodes can reach", addr)
	}
	return nil
}

// isHostName is false for an IP address, including a mistyped one such as 10.0.0.256.
func isHostName(text string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_"
	labels := strings.Split(strings.TrimSuffix(strings.ToLower(text), "."), ".")
	invalid := func(label string) bool { return label == "" || strings.Trim(label, allowed) != "" }
	return !slices.ContainsFunc(labels, invalid) && !isNumber(labels[len(labels)-1])
}

func isNumber(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

// advertiseAdvice follows an error of resolveAdvertise.
const advertiseAdvice = "correct the name or its records, or set network.advertise to an IP address"

// resolveAdvertise replaces a host name in Advertise with one of its addresses, because memberlist gossips no names.
func (c *Config) resolveAdvertise(ctx context.Context) error {
	if !isHostName(c.Advertise) {
		return nil
	}
	found, err := cmp.Or[Resolver](c.Resolver, net.DefaultResolver).LookupNetIP(ctx, "ip", c.Advertise)
	if err != nil {
		return fmt.Errorf("cannot resolve the advertised name %q: %w", c.Advertise, err)
	}
	var usable []netip.Addr
	for _, ip := range found {
		if ip.IsGlobalUnicast() || ip.IsLoopback() {
			usable = append(usable, ip.Unmap())
		}
	}
	if len(usable) == 0 {
		return fmt.Errorf("the advertised name %q resolves to %v, which other nodes cannot reach", c.Advertise, found)
	}
	c.Advertise = c.bestToAdvertise(usable).String()
	return nil
}

// bestToAdvertise ignores the order of the addresses, which name servers rotate, so that a restart moves no node.
func (c Config) bestToAdvertise(addrs []netip.Addr) netip.Addr {
	bound, _ := netip.ParseAddr(c.Bind)
	for _, worse := range []func(netip.Addr) bool{
		func(ip netip.Addr) bool {
			return !slices.ContainsFunc(c.AllowedNetworks, func(p netip.Prefix) bool { return p.Contains(ip) })
		},
		func(ip netip.Addr) bool { return ip != bound },
		netip.Addr.IsLoopback,
		func(ip netip.Addr) bool { return bound.IsGlobalUnicast() && ip.Is4() != bound.Is4() },
	} {
		if better := slices.DeleteFunc(slices.Clone(addrs), worse); len(better) > 0 {
			addrs = better
		}
	}
	return slices.MinFunc(addrs, netip.Addr.Compare) // IPv4 comes first
}

// dualStack reports whether a Bind of 0.0.0.0 includes IPv6. A node always listens where it advertises.
func (c Config) dualStack() bool {
	advertise, _ := netip.ParseAddr(c.Advertise)
	return advertise.Unmap().Is6() || c.Advertise == "" && !c.IPv4Only
}

// KeepAddress tells a node that its last run was a member of a cluster at that address, so that its seeds do not decide
// which address it advertises. The zero Addr stands for the address that the node has selected by itself. It has no
// effect if a setting names an address. If the host lacks the address, the node returns to it, or at least to its
// family, when that appears. The node still moves if the other members turn out not to reach it, or if it is on IPv6
// and most of them are on IPv4. Call it before Join.
func (n *Node) KeepAddress(addr netip.Addr) { n.joins.KeepAddress(addr) }
