package probe

import (
	"context"
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// The number of pings to a suspect, spread over half of probe.timeout, because a single ping is lost too easily.
const (
	pingsAsWitness = 2
	finalPings     = 3
)

// ProbeSuspect runs a witness's or a final probe for the core, which limits concurrent probes. It returns as soon as
// the subject answers or its host refuses, and otherwise after probe.timeout plus the request's Wait, or when the
// controls have answered. It returns false if the node is closing.
func (e *Prober) ProbeSuspect(ctx context.Context, r membership.Probe) (membership.Probed, bool) {
	pl := plan{pings: finalPings, relaysAt: r.Wait, controls: r.Controls, anyControl: r.AnyControl}
	if e.routes.inUse() { // the accuser has asked relays already, which is enough unless links are known to be cut
		pl.relays = e.cfg.IndirectProbes + 1
	}
	if !r.Last {
		pl.pings, pl.accusation = pingsAsWitness, wire.EncodeSuspect(r.Subject.Name, e.cfg.Name, r.Incarnation)
		e.cfg.Contact.PingSent()
	}
	if pl.spacing = e.cfg.ProbeTimeout / time.Duration(2*pl.pings); r.Connect {
		pl.dialAt, pl.dials = e.cfg.ProbeTimeout/10, pl.pings // a healthy member has answered by then
	}
	p := e.start(ctx, r.Subject, pl)
	defer p.close()
	for at := r.Wait; at > 0; at -= e.cfg.ProbeInterval { // the first pings may have fallen into an outage
		p.at(at, p.ping)
	}
	p.tcp.stalled = func() { e.node.Tell(membership.Accepted{Subject: r.Subject.Name, Incarnation: r.Incarnation}) }
	p.watchRefusals()
	over := func() bool { return p.answered || p.refused() }
	margin := e.cfg.ProbeTimeout / 50 // a process that resumes at the timeout must still read its backlog
	p.await(e.timeout(r.Subject.Name)+r.Wait+margin, over)
	p.awaitControls(over)
	if p.tcp.open { // evidence of a stall must reach the core before the silence does
		p.await(p.tcp.replyBy, over)
	}
	p.tellHeard()
	result := membership.Probed{
		Subject: r.Subject.Name, Incarnation: r.Incarnation, Last: r.Last, Answered: p.answered, Refused: !p.refusedAt.IsZero(),
	}
	result.ControlsAsked, result.ControlsAnswered = p.controlCounts()
	return result, ctx.Err() == nil
}

// Check reports to the core whether a suspect answers within a fraction of the probe timeout.
func (e *Prober) Check(ctx context.Context, c membership.Check) {
	p := e.start(ctx, c.Subject, plan{pings: 2, spacing: e.cfg.ProbeTimeout / 10})
	defer p.close()
	p.watchRefusals()
	p.await(p.spacing+e.atLeast(e.cfg.ProbeTimeout/4, c.Subject.Name), func() bool { return p.answered || p.refused() })
	if p.tellHeard(); ctx.Err() == nil {
		e.node.Tell(membership.Checked{Subject: c.Subject.Name, Incarnation: c.Incarnation, Answered: p.answered})
	}
}

// tellHeard reports an answer that did not come in the subject's own packet, where the tap would have seen it.
func (p *probe) tellHeard() {
	if p.answered && p.direct == 0 {
		p.node.Tell(membership.Heard{Subject: p.subject.Name})
	}
}
