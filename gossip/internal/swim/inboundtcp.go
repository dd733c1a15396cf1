package swim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/transport"
	"heartbeat/gossip/wire"
)

// Pings do not show whether TCP reaches a node. Neither does the ring's idle connection, which a stateful firewall
// keeps while it blocks new ones. So the node asks other members to connect to it.

// tcpTestEvery is the time between routine tests, in probe intervals. Each costs one connection.
const tcpTestEvery = 60

func (d *Detector) testsTCP() bool { return d.hooks.OnCheckup != nil && !d.cfg.DisableTcpPings }

// watchTCP has one member connect now and then. A failure starts a full test of the address.
func (d *Detector) watchTCP(ctx context.Context) {
	every := tcpTestEvery * d.cfg.ProbeInterval
	for pause := every/2 + rand.N(every/2); wait.For(ctx, pause) && !d.Left(); pause = every {
		if _, failed := d.prober.AskToConnect(ctx, random.Some(d.helpers(), 1), d.Address()); len(failed) > 0 {
			d.reach.request()
		}
	}
}

// connectedAt finds out whether the helpers reach this node by TCP at the address. CallbackNone means no evidence.
func (d *Detector) connectedAt(addr netip.AddrPort, helpers []netip.AddrPort) wire.Callback {
	if !d.testsTCP() {
		return wire.CallbackNone
	}
	accepted := func() uint64 { return d.cfg.Sockets.Stats().Peers[transport.PeerMember].StreamsIn }
	before := accepted()
	if len(helpers) > 1 && d.connectsSoon(helpers[0], addr) { // nearly every test passes, and one connection shows that
		return wire.CallbackAnswered
	}
	for range pingRounds {
		connected, failed := d.prober.AskToConnect(d.ctx, helpers, addr)
		switch {
		case connected:
			return wire.CallbackAnswered
		case len(failed) == 0:
			return wire.CallbackNone
		case addr == d.Address() && accepted() != before: // this node was too slow, or packets were lost
			return wire.CallbackNone
		case len(failed) == 1: // that helper may be the one without TCP
			if _, err := d.List(failed[0], d.cfg.ProbeTimeout); err != nil {
				return wire.CallbackNone
			}
		}
		wait.For(d.ctx, d.cfg.ProbeTimeout)
	}
	return wire.CallbackFailed
}

// connectsSoon reports whether the helper reaches this node by TCP within a probe interval.
func (d *Detector) connectsSoon(helper, addr netip.AddrPort) bool {
	ctx, cancel := context.WithTimeout(d.ctx, d.cfg.ProbeInterval)
	defer cancel()
	connected, _ := d.prober.AskToConnect(ctx, []netip.AddrPort{helper}, addr)
	return connected
}

// noTCP is the problem of a node that is reached at this address by UDP only.
type noTCP netip.AddrPort

func (e noTCP) Error() string {
	return fmt.Sprintf("UDP arrives at %v, but TCP does not: allow TCP to that port in the firewall and security group, "+
		"and publish or forward it like UDP", netip.AddrPort(e))
}

// tcpProblem tests an address at which pings arrive. Without evidence, the last test's finding stands.
func (d *Detector) tcpProblem(helpers []netip.AddrPort, last error) error {
	problem, outcome := noTCP(d.Address()), d.connectedAt(d.Address(), helpers)
	if outcome == wire.CallbackFailed || outcome == wire.CallbackNone && last == problem {
		return problem
	}
	return nil
}
