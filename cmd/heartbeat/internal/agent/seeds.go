package agent

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/machine"
	"heartbeat/gossip"
)

// lookupTime bounds the lookups that precede a node's start. A dead name server costs 5 s.
const lookupTime = 12 * time.Second

// SeedAddrs returns the addresses at which a node with that port would try the seeds. It may also return an error.
func SeedAddrs(ctx context.Context, seeds []string, ownPort int) ([]netip.AddrPort, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	var parsed []gossip.Seed
	for _, text := range seeds {
		for _, port := range []int{cmp.Or(ownPort, gossip.DefaultPort), gossip.DefaultPort} {
			seed, err := gossip.ParseSeed(text, port)
			if err != nil {
				return nil, err
			}
			parsed = append(parsed, seed)
		}
	}
	parsed = slices.Compact(parsed)
	found, errs := make([][]netip.AddrPort, len(parsed)), make([]error, len(parsed))
	var all sync.WaitGroup
	for i, seed := range parsed {
		all.Go(func() { found[i], errs[i] = seed.Resolve(ctx) })
	}
	all.Wait()
	var addrs []netip.AddrPort
	for _, addr := range slices.Concat(found...) {
		if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs, errors.Join(errs...)
}

func isOnThisHost(ip netip.Addr) bool {
	all, _ := machine.Addrs() // without a list, only loopback counts
	return ip.IsLoopback() || slices.ContainsFunc(all, func(a net.Addr) bool {
		own, _ := netip.ParsePrefix(a.String())
		return own.Addr() == ip.Unmap()
	})
}
