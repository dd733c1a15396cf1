package agent

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"heartbeat/gossip"
)

// checkAdvertisedName refuses a name that has resolved to loopback if a seed may be on another host. Debian's
// /etc/hosts, for example, maps the host's own name to 127.0.1.1.
func checkAdvertisedName(ctx context.Context, name string, resolved netip.Addr, seeds []string) error {
	_, notAnAddress := netip.ParseAddr(name)
	isName := name != "" && notAnAddress != nil
	if !isName || !resolved.IsLoopback() {
		return nil
	}
	for _, seed := range seeds {
		if !isLoopbackSeed(ctx, seed) {
			return fmt.Errorf("%q resolves only to the loopback address %v, which other hosts cannot reach, and the seed "+
				"%s may be on one; correct the name in /etc/hosts or DNS, or advertise an IP address", name, resolved, seed)
		}
	}
	return nil
}

// isLoopbackSeed is false for a file, an SRV name and a name without addresses, which may list any host later.
func isLoopbackSeed(ctx context.Context, text string) bool {
	seed, err := gossip.ParseSeed(text, gossip.DefaultPort)
	isList := seed.File != "" || seed.SRV
	if err != nil || isList {
		return false
	}
	addrs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", seed.Host)
	return err == nil && !slices.ContainsFunc(addrs, func(ip netip.Addr) bool { return !ip.IsLoopback() })
}
