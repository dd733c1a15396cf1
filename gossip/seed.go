package gossip

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"

	"heartbeat/gossip/internal/seeds"
)

// Resolver resolves the names of seeds. *net.Resolver implements it.
type Resolver interface {
	// LookupNetIP returns the addresses of a host; network is "ip".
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

// SetSeeds replaces the seeds, at most 64, that this node contacts while members are failed. A successful Join adds its
// seeds to them, so only a program whose seeds change needs this.
func (n *Node) SetSeeds(seeds []string) { n.detector.SetSeeds(seeds) }

func (n *Node) newLookups() *seeds.Lookups {
	return &seeds.Lookups{Resolve: n.resolve, Go: n.detector.Go, Wait: n.cfg.ProbeTimeout}
}

// resolve looks a seed up, as seeds.Stream does. It prefers the family of the advertised address, and returns only
// addresses that this node can send to.
func (n *Node) resolve(ctx context.Context, seed string, defaultPort int, found func([]netip.AddrPort),
) ([]netip.AddrPort, error) {
	s, err := seeds.Parse(seed, defaultPort)
	if err != nil {
		return nil, err
	}
	var resolver seeds.Resolver = net.DefaultResolver
	if n.cfg.Resolver != nil {
		resolver = n.cfg.Resolver
	}
	var own netip.Addr
	if n.sockets != nil && n.cfg.Bind != "::" {
		own = n.detector.Address().Addr()
	}
	addrs, err := seeds.Stream(ctx, resolver, s, own, found)
	if errors.Is(err, seeds.ErrOtherFamily) && len(addrs) == 0 && n.sockets.DualStack() {
		return seeds.Stream(ctx, resolver, s, netip.Addr{}, found)
	}
	return addrs, err
}

// seedResolver implements swim.Seeds.
type seedResolver struct {
	n       *Node
	lookups *seeds.Lookups
}

func (r seedResolver) IsSelf() func(netip.AddrPort) bool { return r.n.selfCheck() }

func (r seedResolver) Literal(seed string) (netip.AddrPort, bool) {
	s, err := seeds.Parse(seed, r.n.defaultPort())
	if err != nil {
		return netip.AddrPort{}, false
	}
	return s.Literal()
}

func (r seedResolver) Resolve(ctx context.Context, seed string) ([]netip.AddrPort, error) {
	return r.lookups.Take(ctx, seed, r.n.defaultPort())
}

// defaultPort is the port of a seed that names none: this node's own, since the nodes of a cluster mostly share it, unless
// that one was picked at random or the cluster was found at DefaultPort.
func (n *Node) defaultPort() int {
	if n.detector.Address().Port() != 0 && n.ownPort.Load() {
		return int(n.detector.Address().Port())
	}
	return DefaultPort
}

// selfCheck returns what recognises this node's own address, also by loopback or any other address of the host when the node listens on all of
// them. It asks the host for its own once at most, which may have hundreds.
func (n *Node) selfCheck() func(netip.AddrPort) bool {
	if n.sockets == nil {
		return func(addr netip.AddrPort) bool { return addr == n.detector.Address() }
	}
	return selfCheck(n.detector.Address(), n.cfg.Bind, n.sockets.Port())
}

func selfCheck(advertised netip.AddrPort, bind string, port int) func(netip.AddrPort) bool {
	local := sync.OnceValue(hostAddrs)
	return func(addr netip.AddrPort) bool {
		if addr == advertised {
			return true
		}
		if int(addr.Port()) != port {
			return false
		}
		bound, err := netip.ParseAddr(bind)
		if err != nil || !bound.IsUnspecified() {
			return err == nil && bound.Unmap() == addr.Addr()
		}
		return addr.Addr().IsLoopback() || local()[addr.Addr()]
	}
}

// hostAddrs returns the addresses of this host, except those of interfaces that are down. IPVS puts every service
// address on such an interface of every host, and forwards its connections elsewhere.
func hostAddrs() map[netip.Addr]bool {
	local, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	addrs := make(map[netip.Addr]bool, len(local))
	for _, a := range local {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			addrs[p.Addr().Unmap()] = true
		}
	}
	ifaces, _ := net.Interfaces() // without a list, all count as up
	for _, iface := range ifaces {
		if iface.Flags&net.FlagUp != 0 {
			continue
		}
		unused, _ := iface.Addrs()
		for _, a := range unused {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				delete(addrs, p.Addr().Unmap())
			}
		}
	}
	return addrs
}
