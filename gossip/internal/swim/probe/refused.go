package probe

import (
	"context"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// If a process crashes on a running host, the host answers each packet with ICMP port unreachable. memberlist does not
// see that, and would accuse the member only at the end of the probe interval, like a silent one. This node accuses it
// at once.

// heedRefusals divides probe.timeout to give the time at which a probe first checks for a refusal.
const heedRefusals = 10

// maxRefusals bounds the queue of refusals. Further ones are left to memberlist's probes.
const maxRefusals = 64

// HearRefusal queues a refusal from a member's host. Refusals can be forged, so each is verified later.
func (e *Prober) HearRefusal(at netip.AddrPort) {
	select {
	case e.Refusals <- at:
	default:
	}
}

// AccuseAt verifies a refusal and accuses the live members at that address. One that is running refutes.
func (e *Prober) AccuseAt(at netip.AddrPort) {
	for m := range e.node.View().All() {
		if m.Addr == at && !m.Local && m.State == membership.Alive {
			e.verifyRefusal(m)
		}
	}
}

// verifyRefusal accuses the member unless it answers by TCP, as it does behind a firewall that rejects only UDP. A host
// without the process refuses the connection too, so this costs a crash one round trip.
func (e *Prober) verifyRefusal(m membership.Member) {
	if e.cfg.DisableTCPProbes {
		e.accuse(m)
		return
	}
	if _, running := e.verifying.LoadOrStore(m.Name, true); running {
		return
	}
	e.node.Go(func(ctx context.Context) {
		defer e.verifying.Delete(m.Name)
		rtt, _ := e.cfg.PeerTable.RTT(m.Name)
		if e.AnswersStream(ctx, m, time.Now().Add(max(e.cfg.ProbeTimeout/2, min(3*rtt, e.cfg.ProbeInterval)))) {
			wait.For(ctx, e.cfg.ProbeInterval) // every packet to it is refused
		} else if ctx.Err() == nil {
			e.accuse(m)
		}
	})
}

// accuse accuses a member as memberlist does after a failed probe.
func (e *Prober) accuse(m membership.Member) {
	if e.node.Left() {
		return
	}
	e.cfg.Tap.TellEngine(wire.EncodeSuspect(m.Name, e.cfg.Name, m.Incarnation))
	e.node.Tell(membership.Accused{Subject: m.Name, Incarnation: m.Incarnation, Accuser: e.cfg.Name, Source: membership.SourceOutbound})
}
