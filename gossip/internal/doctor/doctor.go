// Package doctor tests a host against a cluster from outside, and answers such tests inside a node.
//
// Invariants:
//   - It sends only pings and requests for the member list, which change no member's view.
//   - It never sends from the gossip port, and answers no ping for the node's name, so it is no sign of life.
//   - It listens on the gossip port only after the cluster has shown that it is not probing that address.
//   - Silence counts as a blocked path only if the measured loss cannot explain it.
//   - A check without evidence is Unchecked, never OK.
package doctor

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"heartbeat/gossip/internal/seeds"
	"heartbeat/gossip/wire"
)

// maxPeers bounds the addresses that one run tests.
const maxPeers = 16

// Host is the node to check.
type Host struct {
	Name, Cluster          string
	Keys                   [][]byte // primary first
	AcceptPlain, SendPlain bool
	Bind, Advertise        netip.AddrPort
	Local                  map[netip.Addr]bool // the addresses of this host
	Allowed                []netip.Prefix
	IsSelf                 func(netip.AddrPort) bool
	PacketSize             int
	Timeout                time.Duration // of a probe

	Seeds     []string
	SeedPorts []int // for seeds without a port, in the order in which a join tries them
	Resolver  seeds.Resolver
	Members   []netip.AddrPort // from the running node's view
}

// evidence is everything that a run observed.
type evidence struct {
	unresolved map[string]error // by seed
	selfSeeds  []string
	untested   int // addresses beyond maxPeers
	peers      []*peer
	portInUse  bool  // by the running agent, or by something else
	listenErr  error // why the doctor could not stand in for the agent
}

// peer is what was observed of one address.
type peer struct {
	addr netip.AddrPort
	seed bool // otherwise it is from the running node's view

	connected bool
	tcpErr    error
	refusal   string
	encrypted bool
	members   []wire.Listed

	udp      bool
	loss     loss
	checkup  *wire.Checkup // nil from an agent that does not support them
	skew     time.Duration // this host's clock minus the peer's
	rtt      time.Duration
	largest  int // UDP payload that was answered; 0 if the test was inconclusive
	linkMTU  int // of the interface towards the peer; 0 if unknown
	linkName string

	calledBack bool // the inbound tests ran
	udpIn      bool
	tcpIn      wire.Callback

	segmentsLost bool // full TCP segments do not reach it
}

// timedOut reports whether the request for the member list met silence, as opposed to a refusal or a bad response.
func (p *peer) timedOut() bool {
	err, ok := errors.AsType[net.Error](p.tcpErr)
	return ok && err.Timeout()
}

// Run returns at least one finding for each check.
func Run(ctx context.Context, h Host) []Finding {
	e := &evidence{unresolved: map[string]error{}}
	if conn, err := net.ListenUDP(network("udp", h.Bind), net.UDPAddrFromAddrPort(h.Bind)); err == nil {
		_ = conn.Close()
	} else if e.portInUse = errors.Is(err, syscall.EADDRINUSE); !e.portInUse {
		e.listenErr = err
	}
	e.contact(ctx, &h, h.SeedPorts[0], h.Members)
	if len(h.SeedPorts) > 1 && !slices.ContainsFunc(e.peers, func(p *peer) bool { return p.connected || p.udp }) {
		second := &evidence{unresolved: map[string]error{}, portInUse: e.portInUse, listenErr: e.listenErr}
		second.contact(ctx, &h, h.SeedPorts[1], nil)
		if slices.ContainsFunc(second.peers, func(p *peer) bool { return p.members != nil }) {
			e = second
		}
	}
	e.callBack(ctx, &h)
	return e.judge(&h)
}

// contact resolves the seeds and runs the outbound tests.
func (e *evidence) contact(ctx context.Context, h *Host, port int, members []netip.AddrPort) {
	var family netip.Addr
	if h.Bind.Addr() != netip.IPv6Unspecified() {
		family = h.Advertise.Addr()
	}
	found, errs := make([][]netip.AddrPort, len(h.Seeds)), make([]error, len(h.Seeds))
	var wg sync.WaitGroup
	for i, text := range h.Seeds {
		wg.Go(func() {
			var seed seeds.Seed
			if seed, errs[i] = seeds.Parse(text, port); errs[i] == nil {
				found[i], errs[i] = seeds.Resolve(ctx, h.Resolver, seed, family)
			}
		})
	}
	wg.Wait()
	for i, seed := range h.Seeds {
		if errs[i] != nil {
			e.unresolved[seed] = errs[i]
		}
		if slices.ContainsFunc(found[i], h.IsSelf) {
			e.selfSeeds = append(e.selfSeeds, seed)
		}
	}
	seen := map[netip.AddrPort]bool{}
	seedAddrs := slices.Concat(found...)
	for i, addr := range slices.Concat(seedAddrs, members) {
		switch {
		case seen[addr] || h.IsSelf(addr):
		case len(e.peers) == maxPeers:
			e.untested++
		default:
			p := &peer{addr: addr, seed: i < len(seedAddrs)}
			e.peers = append(e.peers, p)
			wg.Go(func() { h.outbound(ctx, p) })
		}
		seen[addr] = true
	}
	wg.Wait()
}

// callBack has the peers contact the advertised address, where either the agent or a stand-in listens.
func (e *evidence) callBack(ctx context.Context, h *Host) {
	peers := slices.DeleteFunc(slices.Clone(e.peers), func(p *peer) bool {
		return !p.udp || !routable(p.addr.Addr(), h.Advertise.Addr())
	})
	if len(peers) == 0 || e.listenErr != nil {
		return
	}
	var stand *standIn
	if !e.portInUse {
		if _, listed := e.listedAt(h.Advertise); listed || !e.hasListing() {
			return
		}
		if stand, e.listenErr = listen(h); e.listenErr != nil {
			return
		}
		defer stand.close()
	}
	var wg sync.WaitGroup
	for _, p := range peers {
		p.calledBack = true
		wg.Go(func() { p.udpIn = h.inboundUDP(ctx, p, stand) })
		if p.checkup != nil {
			wg.Go(func() {
				p.tcpIn = h.inboundTCP(ctx, p, stand)
				for try := 1; try < tcpTries && p.loss.lost > 0 && p.tcpIn == wire.CallbackFailed; try++ {
					p.tcpIn = h.inboundTCP(ctx, p, stand)
				}
			})
		}
	}
	wg.Wait()
}

func (e *evidence) hasListing() bool {
	return slices.ContainsFunc(e.peers, func(p *peer) bool { return p.members != nil })
}

// listedAt returns a member that some peer lists at addr and that has not left, preferably a live one.
func (e *evidence) listedAt(addr netip.AddrPort) (member wire.Listed, found bool) {
	for _, p := range e.peers {
		for _, m := range p.members {
			if m.Addr == addr && !m.Left && !member.Live {
				member, found = m, true
			}
		}
	}
	return member, found
}

// network keeps 0.0.0.0 from also meaning IPv6, as the transport does.
func network(protocol string, addr netip.AddrPort) string {
	if addr.Addr().Is4() {
		return protocol + "4"
	}
	return protocol
}
