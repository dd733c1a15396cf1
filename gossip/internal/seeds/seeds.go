// Package seeds parses and resolves seeds, the addresses through which a node joins its cluster.
package seeds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/usertext"
)

// Seed is one that was read, as gossip.Seed says.
type Seed struct {
	Host string
	Port int
	SRV  bool
	File string
}

// Resolver looks names up, as gossip.Resolver says.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupSRV(ctx context.Context, service, proto, name string) (cname string, addrs []*net.SRV, err error)
}

// srvPrefix marks the name of a service that does not begin as one should.
const srvPrefix = "srv:"

// Parse reads a seed, as gossip.ParseSeed says.
func Parse(seed string, defaultPort int) (Seed, error) {
	seed = strings.TrimSpace(seed)
	if path, isFile := cutFile(seed); isFile {
		if path == "" {
			return Seed{}, errors.New("file: needs a path, as in file:/etc/heartbeat/seeds")
		}
		path, err := usertext.Path(path)
		return Seed{File: path, Port: defaultPort}, err
	}
	if kind, name, ok := strings.Cut(seed, "+"); ok {
		return parseLookup(kind, name, defaultPort)
	}
	name, marked := strings.CutPrefix(seed, srvPrefix)
	if !marked && !strings.HasPrefix(seed, "_") {
		host, port, err := splitHostPort(seed, defaultPort)
		return Seed{Host: host, Port: port}, err
	}
	if name == "" || strings.ContainsAny(name, " /\t\r\n@[]:") {
		return Seed{}, fmt.Errorf("%q is not an SRV name such as _heartbeat._udp.example.com: omit the port, which the records provide", seed)
	}
	return Seed{Host: name, SRV: true}, nil
}

// parseLookup reads KIND+NAME, as Mimir, Loki, Tempo and Thanos write it. No host name contains a plus sign.
func parseLookup(kind, name string, defaultPort int) (Seed, error) {
	if !strings.Contains(name, "+") {
		switch strings.ToLower(kind) {
		case "dns":
			host, port, err := splitHostPort(name, defaultPort)
			return Seed{Host: host, Port: port}, err
		case "dnssrv", "dnssrvnoa": // the second leaves the targets to be resolved when they are dialed
			host, port, err := splitHostPort(name, 0)
			return Seed{Host: host, Port: port, SRV: true}, err
		}
	}
	return Seed{}, fmt.Errorf("%q has an unknown kind of lookup: use dns+, dnssrv+ or dnssrvnoa+ once", kind+"+"+name)
}

func splitHostPort(seed string, defaultPort int) (host string, port int, err error) {
	host, port = seed, defaultPort
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return ip.String(), port, nil
	}
	if strings.Contains(host, ":") {
		var text string
		if host, text, err = net.SplitHostPort(host); err != nil {
			return "", 0, fmt.Errorf("%q is not host, host:port or [IPv6]:port", seed)
		}
		n, err := strconv.ParseUint(text, 10, 16)
		if err != nil || n == 0 {
			return "", 0, fmt.Errorf("%q has no port from 1 to 65535", seed)
		}
		port = int(n)
	}
	if host == "" || strings.ContainsAny(host, " /\t\r\n@[]") {
		return "", 0, fmt.Errorf("%q is not host, host:port or [IPv6]:port", seed)
	}
	return host, port, nil
}

// Literal returns the address of a seed that is one; false for a name.
func (s Seed) Literal() (netip.AddrPort, bool) {
	ip, err := netip.ParseAddr(s.Host)
	return netip.AddrPortFrom(ip.Unmap(), uint16(s.Port)), err == nil && !s.SRV
}

// Most bounds the addresses that one seed may stand for at a time.
const Most = 64

// Resolve looks a seed up. What it returns is of the family of the node's own address, or of any if that is the zero one. Of more addresses than Most each
// call picks some at random, so that all get their turn. A file may yield both addresses and an error.
func Resolve(ctx context.Context, by Resolver, s Seed, own netip.Addr) ([]netip.AddrPort, error) {
	return Stream(ctx, by, s, own, func([]netip.AddrPort) {})
}

// lookupTimeout only guards against a resolver that hangs. The system's has its own timeouts, which add up: a dead name
// server costs 5 s for each search domain.
const lookupTimeout = 2 * time.Minute

// Stream is Resolve that also passes the addresses of each entry of a file or SRV name to found as soon as it has them.
// These calls are concurrent.
func Stream(ctx context.Context, by Resolver, s Seed, own netip.Addr, found func([]netip.AddrPort),
) ([]netip.AddrPort, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if s.File != "" {
		return resolveFile(ctx, by, s, own, found)
	}
	if !s.SRV {
		return resolveHost(ctx, by, own, s.Host, uint16(s.Port))
	}
	_, records, err := by.LookupSRV(ctx, "", "", s.Host)
	if err != nil && len(records) == 0 { // malformed records are an error beside the others
		return nil, fmt.Errorf("the service %q cannot be looked up: %w", s.Host, err)
	}
	var hosts []Seed
	for _, r := range random.Some(records, Most) {
		if r.Port == 0 && s.Port == 0 || r.Target == "." { // "not available here" (RFC 2782)
			continue
		}
		hosts = append(hosts, Seed{Host: r.Target, Port: cmp.Or(s.Port, int(r.Port))})
	}
	addrs, errs := resolveAll(ctx, by, hosts, own, found)
	if len(addrs) == 0 {
		return nil, fmt.Errorf("the service %q has no host that can be used: %w", s.Host, errors.Join(append(errs, errNoRecords)...))
	}
	return random.Some(addrs, Most), nil
}

// resolveAll looks seeds up in parallel.
func resolveAll(ctx context.Context, by Resolver, seeds []Seed, own netip.Addr, found func([]netip.AddrPort),
) ([]netip.AddrPort, []error) {
	addrs, errs := make([][]netip.AddrPort, len(seeds)), make([]error, len(seeds))
	var wg sync.WaitGroup
	for i, s := range seeds {
		wg.Go(func() {
			if addrs[i], errs[i] = Stream(ctx, by, s, own, found); len(addrs[i]) > 0 && !s.SRV {
				found(addrs[i])
			}
		})
	}
	wg.Wait()
	return slices.Concat(addrs...), slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

// ErrOtherFamily is wrapped by the error for a name that has only IPv4 or only IPv6 addresses, unlike the node.
var ErrOtherFamily = errors.New("no address of the family of this node's own")

var errNoRecords = errors.New("no SRV record gives an address")

// IsUnlisted reports whether a lookup has worked, and found no host.
func IsUnlisted(err error) bool {
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound || errors.Is(err, errNoRecords) || errors.Is(err, errEmptyFile)
}

// UnlistedAdvice names the deadlock of a new cluster whose seeds depend on its readiness.
const UnlistedAdvice = "if a seed lists only ready agents, none can ever become ready: set publishNotReadyAddresses on " +
	"the Kubernetes Service, or remove --ready from the container's health check"

// resolveHost returns the addresses of a host.
func resolveHost(ctx context.Context, by Resolver, own netip.Addr, host string, port uint16) ([]netip.AddrPort, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip.Is6() && ip.IsLinkLocalUnicast() {
			return nil, fmt.Errorf("%v is a link-local address, which members cannot use; give another address of that host", ip)
		}
		return []netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), port)}, nil
	}
	ips, err := by.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, fmt.Errorf("the name %q cannot be resolved: %w", host, err)
	}
	if own.IsValid() {
		if ips = sameFamily(ips, own); len(ips) == 0 {
			return nil, fmt.Errorf("the name %q has %w (%v)", host, ErrOtherFamily, own)
		}
	}
	ips = random.Some(ips, Most)
	addrs := make([]netip.AddrPort, len(ips))
	for i := range addrs {
		addrs[i] = netip.AddrPortFrom(ips[i].Unmap(), port)
	}
	return addrs, nil
}

// sameFamily returns those of ips that a node bound to own's family can send
// to. A name such as localhost mostly has addresses of both.
func sameFamily(ips []netip.Addr, own netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(ips), func(ip netip.Addr) bool { return ip.Unmap().Is4() != own.Is4() })
}
