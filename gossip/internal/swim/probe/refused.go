package probe

import (
	"context"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A process that crashed on a machine that is up gives itself away: the machine answers each packet to its port that nobody listens there. The engine, which asks its transport for
// packets only, does not hear that, and would accuse the member when a probe interval is over, like one that is silent. This node does so at once.

// heedRefusals is the part of probe.timeout after which a look asks for such an answer first: a tenth.
const heedRefusals = 10

// maxRefusals is how many refusals wait to be looked into: with more the engine accuses.
const maxRefusals = 64

// HearRefusal takes that a member's machine refuses packets. Anybody can forge that, so it waits until the node looks into it.
func (e *Prober) HearRefusal(at netip.AddrPort) {
	select {
	case e.Refusals <- at:
	default:
	}
}

// AccuseAt accuses who was alive at the address, whose machine refuses packets. Who runs nevertheless refutes that.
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

// accuse accuses a member as the engine does when a probe was in vain.
func (e *Prober) accuse(m membership.Member) {
	if e.node.Left() {
		return
	}
	e.cfg.Tap.TellEngine(wire.EncodeSuspect(m.Name, e.cfg.Name, m.Incarnation))
	e.node.Tell(membership.Accused{Subject: m.Name, Incarnation: m.Incarnation, Accuser: e.cfg.Name, Source: membership.SourceOutbound})
}
