package joining

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"

	"heartbeat/gossip/internal/seeds"
	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/transport"
)

func (j *Joiner) newLookups() *seeds.Lookups {
	return &seeds.Lookups{Resolve: j.Resolve, Go: j.detector.Go, Wait: j.cfg.ProbeTimeout}
}

// Resolve looks a seed up, as seeds.Stream does. It prefers the family of the advertised address, and returns only
// addresses that this node can send to.
func (j *Joiner) Resolve(ctx context.Context, seed string, defaultPort int, found func([]netip.AddrPort),
) ([]netip.AddrPort, error) {
	s, err := seeds.Parse(seed, defaultPort)
	if err != nil {
		return nil, err
	}
	resolver := cmp.Or[seeds.Resolver](j.cfg.Resolver, net.DefaultResolver)
	var own netip.Addr
	if j.cfg.Sockets != nil && j.cfg.Bind != "::" {
		own = j.detector.Address().Addr()
	}
	addrs, err := seeds.Stream(ctx, resolver, s, own, found)
	if errors.Is(err, seeds.ErrOtherFamily) && len(addrs) == 0 && j.cfg.Sockets.DualStack() {
		return seeds.Stream(ctx, resolver, s, netip.Addr{}, found)
	}
	return addrs, err
}

// Seeds returns the resolver with which healing finds the seeds.
func (j *Joiner) Seeds() swim.Seeds { return seedResolver{j, j.newLookups()} }

type seedResolver struct {
	j       *Joiner
	lookups *seeds.Lookups
}

func (r seedResolver) IsSelf() func(netip.AddrPort) bool { return r.j.selfCheck() }

func (r seedResolver) Literal(seed string) (netip.AddrPort, bool) {
	s, err := seeds.Parse(seed, r.j.SeedPort())
	if err != nil {
		return netip.AddrPort{}, false
	}
	return s.Literal()
}

func (r seedResolver) Resolve(ctx context.Context, seed string) ([]netip.AddrPort, error) {
	return r.lookups.Take(ctx, seed, r.j.SeedPort())
}

// SeedPort is the port of a seed that names none: this node's own, since the nodes of a cluster mostly share it, unless
// that one was picked at random or the cluster was found at DefaultPort.
func (j *Joiner) SeedPort() int {
	if j.detector.Address().Port() != 0 && j.ownPort.Load() {
		return int(j.detector.Address().Port())
	}
	return j.cfg.DefaultPort
}

// selfCheck returns what recognises this node's own address, also by loopback or any other address of the host when the
// node listens on all of them. It asks the host for its own once at most, which may have hundreds.
func (j *Joiner) selfCheck() func(netip.AddrPort) bool {
	if j.cfg.Sockets == nil {
		return func(addr netip.AddrPort) bool { return addr == j.detector.Address() }
	}
	return SelfCheck(j.detector.Address(), j.cfg.Bind, j.cfg.Sockets.Port())
}

// SelfCheck returns a test for the addresses of a node that listens at bind and port.
func SelfCheck(advertised netip.AddrPort, bind string, port int) func(netip.AddrPort) bool {
	local := sync.OnceValue(HostAddrs)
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

// HostAddrs returns the addresses of this host, except those of interfaces that are down. IPVS puts every service
// address on such an interface of every host, and forwards its connections elsewhere.
func HostAddrs() map[netip.Addr]bool {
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

// KeepAddress is gossip.Node.KeepAddress.
func (j *Joiner) KeepAddress(addr netip.Addr) {
	if j.cfg.Sockets != nil {
		j.cfg.Sockets.Hint(transport.Hints{Saved: cmp.Or(addr, j.detector.Address().Addr())})
		_ = j.detector.FollowHost() // Info.AddressProblem reports a failure
	}
}

// faceSeeds moves a node that has not joined yet to the address on the way to its seeds. The default route may belong
// to a NAT interface that has the same address on every host.
func (j *Joiner) faceSeeds(targets []*SeedError, own []netip.AddrPort) {
	if j.cfg.Sockets == nil || j.cfg.Advertise != "" || j.detector.Held() > 1 {
		return
	}
	var seeds []netip.AddrPort
	for _, t := range targets {
		seeds = append(seeds, netip.MustParseAddrPort(t.Addr)) // resolveSeeds has formatted it
	}
	before := j.detector.Address()
	j.cfg.Sockets.Hint(transport.Hints{Seeds: slices.Concat(seeds, own)})
	if j.detector.FollowHost() != nil || j.detector.Address() == before {
		return
	}
	// A node without saved state that is only restarting keeps the address at which the cluster lists it.
	for _, seed := range seeds[:min(len(seeds), 3)] {
		listed, err := j.detector.List(seed, j.cfg.ProbeTimeout)
		if i := slices.IndexFunc(listed, j.isSelf); i >= 0 && len(listed) > 1 && HostAddrs()[listed[i].Addr.Addr()] {
			j.KeepAddress(listed[i].Addr.Addr())
		}
		if err == nil {
			return
		}
	}
}
