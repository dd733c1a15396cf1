package gossip

import (
	"context"
	"net"
	"net/netip"

	"heartbeat/gossip/internal/seeds"
)

// Resolver resolves the names of seeds. *net.Resolver implements it.
type Resolver interface {
	// LookupNetIP returns the addresses of a host; network is "ip", "ip4" or "ip6".
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	// LookupSRV returns hosts and ports of a service; service and proto are
	// empty and name is the whole name.
	LookupSRV(ctx context.Context, service, proto, name string) (cname string, addrs []*net.SRV, err error)
}

// Seed is a seed as ParseSeed reads it.
type Seed struct {
	// Host is a name or an IP address; with SRV the name of a service.
	Host string
	// Port is 0 with SRV if the records supply it.
	Port int
	// SRV reports whether Host is resolved through SRV records.
	SRV bool
	// File is the path of a file: seed. Host is then empty, and Port is the default for its entries.
	File string
}

// ParseSeed parses a seed in one of these forms:
//
//   - A host name or an IP address, with an optional port that defaults to defaultPort. An IPv6 address needs brackets
//     if a port follows.
//   - A service name such as "_heartbeat._udp.example.com", or any name after "srv:". Its SRV records supply the hosts
//     and ports.
//   - "dns+HOST:PORT", "dnssrv+NAME" or "dnssrvnoa+NAME", as in Grafana's products. A port after NAME replaces those
//     of its SRV records.
//   - "file:PATH", a file of seeds separated by white space or commas, with comments after #. Each attempt to join
//     reads it again.
func ParseSeed(seed string, defaultPort int) (Seed, error) {
	s, err := seeds.Parse(seed, defaultPort)
	return Seed(s), err
}

// Resolve returns the addresses of a seed, at most 64. A file may yield both addresses and an error.
func (s Seed) Resolve(ctx context.Context) ([]netip.AddrPort, error) {
	return seeds.Resolve(ctx, net.DefaultResolver, seeds.Seed(s), netip.Addr{})
}

// SetSeeds replaces the seeds, at most 64, that this node contacts while members are failed. A successful Join adds its
// seeds to them, so only a program whose seeds change needs this.
func (n *Node) SetSeeds(seeds []string) { n.detector.SetSeeds(seeds) }
