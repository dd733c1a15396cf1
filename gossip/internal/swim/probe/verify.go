package probe

import (
	"context"

	"heartbeat/membership"
)

// Verify finds out whether a process answers on any path although this node or a peer has it as gone (rule 16). It
// accuses nobody. It does not wait for the budget, because a state exchange may be waiting for it.
func (e *Prober) Verify(ctx context.Context, m membership.Member) membership.Verified {
	escalate := e.cfg.ProbeTimeout
	p := e.start(ctx, target(m), plan{
		pings: 1, relaysAt: escalate, relays: e.cfg.IndirectProbes, dialAt: escalate, dials: 1,
	})
	defer p.close()
	p.await(escalate+e.timeout(m.Name), p.isAnswered)
	return membership.Verified{Subject: m.Name, Answered: p.answered, Postponed: p.incomplete() || ctx.Err() != nil}
}
