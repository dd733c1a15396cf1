package probe

import (
	"context"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/health"
	"heartbeat/membership"
)

// Every packet and connection of a probe is charged to the node's scheduler (rule 13), unless a round has reserved it.
// A probe that was denied a step of its plan is incomplete: an answer still counts, but silence does not.
//
// A probe of a suspect reserves all of its packets at once (admit), because a probe that is cut short proves nothing:
// in an overload, every probe would spend a few packets and none would finish. A routine probe asks for each packet
// (spend).

// cost is the charge for a probe whose subject stays silent, without retries.
func (pl plan) cost() int {
	cost := pl.pings + pl.extra + pl.relays + min(pl.dials, 1)*budget.DialCost
	if !pl.anyControl {
		cost += len(pl.controls)
	}
	if pl.accusation != nil {
		cost++
	}
	return min(cost, budget.MaxGrant)
}

// admit waits until the scheduler has room for the whole probe, and starts it. It returns nil if queued ends first.
func (e *Prober) admit(ctx, queued context.Context, subject membership.Target, pl plan) *probe {
	if pl.reserved {
		return e.start(ctx, subject, pl)
	}
	credit := pl.cost()
	if pl.relaysAt != never {
		credit += max(0, len(e.routes.remembered(subject.Name))-pl.relays)
	}
	if !e.cfg.Scheduler.Wait(queued, pl.class(), credit) {
		return nil
	}
	p := e.start(ctx, subject, pl)
	p.admitted, p.credit = true, credit
	return p
}

// admitSoon is admit for a probe that the core will request again if it is still needed.
func (e *Prober) admitSoon(ctx context.Context, subject membership.Target, pl plan) *probe {
	queued, cancel := context.WithTimeout(ctx, e.cfg.ProbeInterval)
	defer cancel()
	return e.admit(ctx, queued, subject, pl)
}

func (pl plan) class() budget.Class {
	if pl.background && !pl.urgent {
		return budget.Evidence
	}
	return budget.Probe
}

// spend reports whether the probe may send that many packets.
func (p *probe) spend(packets int) bool {
	switch {
	case p.optional:
		return p.cfg.Health.Level() < health.Busy && p.cfg.Scheduler.Try(budget.Evidence, packets)
	case p.reserved:
	case p.credit >= packets:
		p.credit -= packets
	case p.admitted: // a probe that is cut short wastes what it has sent, and its successor would fare no better
		p.cfg.Scheduler.Charge(p.class(), packets)
	case !p.cfg.Scheduler.Try(p.class(), packets):
		p.denied = true
		return false
	}
	return true
}

// openSocket reports whether the probe may dial. If so, the caller must call the scheduler's CloseSocket.
func (p *probe) openSocket() bool {
	class := p.class()
	if p.optional {
		class = budget.Evidence
	}
	if !p.cfg.Scheduler.OpenSocket(class) {
		p.denied = p.denied || !p.optional
		return false
	}
	if !p.spend(budget.DialCost) {
		p.cfg.Scheduler.CloseSocket()
		return false
	}
	return true
}

// ifAffordable wraps a retry, which the probe can do without.
func (p *probe) ifAffordable(retry func()) func() {
	return func() {
		p.optional = true
		retry()
		p.optional = false
	}
}

// incomplete reports whether the subject's silence may be due to this node's limits.
func (p *probe) incomplete() bool { return p.denied || !p.cfg.Health.State().Dropped.Before(p.began) }
