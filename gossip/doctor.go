package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"heartbeat/gossip/internal/doctor"
	"heartbeat/gossip/internal/joining"
	"heartbeat/gossip/internal/seeds"
	"heartbeat/gossip/transport"
)

// Finding is the outcome of one check of Diagnose.
type Finding = doctor.Finding

// The values of Finding.Result.
const (
	FindingOK        = doctor.OK
	FindingWarning   = doctor.Warning
	FindingUnchecked = doctor.Unchecked
	FindingProblem   = doctor.Problem
)

// Diagnose checks whether a node with this configuration can take part in the cluster that the seeds belong to. It
// does not join. The node may be running in another process; members are then addresses from its view, which are
// tested along with the seeds. Every check has at least one finding, unless the advertised name does not resolve.
// An error means that none could begin.
func Diagnose(ctx context.Context, cfg Config, seeds []string, members []netip.AddrPort) ([]Finding, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("invalid configuration:\n%w", err)
	}
	candidates, err := cfg.resolveAdvertise(ctx)
	if err != nil {
		cause := errors.Unwrap(err).Error() // without the advice
		return []Finding{{Check: "advertise", Result: FindingProblem, Message: cause, Fix: advertiseAdvice}}, ctx.Err()
	}
	// A transport on a free port chooses the addresses exactly as the node's would.
	t, err := transport.New(transport.Config{Bind: cfg.Bind, DualStack: cfg.dualStack(candidates), Candidates: candidates})
	if err != nil {
		return nil, err
	}
	port := cmp.Or(cfg.Port, t.Port())
	cfg.followRoute(ctx, t, seeds)
	bound, _, boundErr := t.FinalAdvertiseAddr("", 0)
	ip, _, err := t.FinalAdvertiseAddr(cfg.Advertise, 0)
	if err := cmp.Or(err, boundErr, t.Shutdown()); err != nil {
		return nil, err
	}
	bind, err := netip.ParseAddr(cfg.Bind)
	if err != nil { // the name of an interface
		bind, _ = netip.AddrFromSlice(bound)
	}
	if t.DualStack() {
		bind = netip.IPv6Unspecified()
	}
	advertise, _ := netip.AddrFromSlice(ip)
	host := doctor.Host{
		Name: cfg.Name, Cluster: cfg.Cluster, AcceptPlain: cfg.AcceptPlain, SendPlain: cfg.SendPlain,
		Bind: netip.AddrPortFrom(bind.Unmap(), uint16(port)), Advertise: netip.AddrPortFrom(advertise, uint16(port)),
		Local: joining.HostAddrs(), Allowed: cfg.AllowedNetworks, PacketSize: cfg.packetSize(), Timeout: cfg.ProbeTimeout,
		Seeds: seeds, Members: members, Resolver: net.DefaultResolver,
	}
	if cfg.Advertise != "" && cfg.AdvertisePort != 0 {
		host.Advertise = netip.AddrPortFrom(advertise, uint16(cfg.AdvertisePort))
	}
	host.SeedPorts = []int{DefaultPort}
	if own := int(host.Advertise.Port()); cfg.Port != 0 && own != DefaultPort {
		host.SeedPorts = []int{own, DefaultPort}
	}
	host.IsSelf = joining.SelfCheck(host.Advertise, bind.String(), port)
	if cfg.Keyring != nil {
		host.Keys = cfg.Keyring.ring.Active()
	}
	if cfg.Resolver != nil {
		host.Resolver = cfg.Resolver
	}
	findings := doctor.Run(ctx, host)
	return findings, ctx.Err()
}

// followRoute makes the transport select the address that a new node would advertise to these seeds.
func (c Config) followRoute(ctx context.Context, t *transport.Transport, given []string) {
	t.Hint(transport.Hints{Allowed: c.AllowedNetworks})
	if _, err := t.Follow(); err != nil || c.Advertise != "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, c.ProbeInterval)
	defer cancel()
	var all []netip.AddrPort
	for _, text := range given {
		seed, err := seeds.Parse(text, DefaultPort)
		if err != nil {
			continue // a check reports it
		}
		addrs, _ := seeds.Resolve(ctx, cmp.Or[Resolver](c.Resolver, net.DefaultResolver), seed, netip.Addr{})
		all = append(all, addrs...)
	}
	t.Hint(transport.Hints{Seeds: all})
	_, _ = t.Follow() // after an error, the first choice stands
}
