package swim

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/health"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// pacedExchanges is the detector for anti-entropy: state exchanges wait for the scheduler (rule 13).
type pacedExchanges struct{ *Detector }

func (d pacedExchanges) Exchange(addr netip.AddrPort) error {
	d.AwaitRound()
	if !d.scheduler.Wait(d.ctx, budget.Repair, d.exchangeCost()) {
		return ErrClosed
	}
	return d.Detector.Exchange(addr)
}

// exchangeCost estimates the segments that both sides send in a state exchange.
func (d *Detector) exchangeCost() int { return 2*budget.DialCost + d.Known()/6 }

// pacedHealing is the detector for the healer: everything that it sends waits for the scheduler.
type pacedHealing struct{ pacedExchanges }

func (d pacedHealing) Exchange(addr netip.AddrPort) error {
	d.healByRoll(addr)
	return d.pacedExchanges.Exchange(addr)
}

// Ask charges each ping twice, for the accusation that can follow its answer.
func (d pacedHealing) Ask(addrs []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	first := 0
	for batch := range slices.Chunk(addrs, budget.MaxGrant/2) {
		if !d.scheduler.Wait(d.ctx, budget.Repair, 2*len(batch)) {
			return
		}
		d.Detector.Ask(batch, within, func(a peers.Answer) {
			a.To += first
			tell(a)
		})
		first += len(batch)
	}
}

func (d pacedHealing) Dial(addr netip.AddrPort, timeout time.Duration) (net.Conn, error) {
	if !d.scheduler.Wait(d.ctx, budget.Repair, budget.DialCost) {
		return nil, ErrClosed
	}
	return d.Detector.Dial(addr, timeout)
}

func (d pacedHealing) List(addr netip.AddrPort, timeout time.Duration) ([]wire.Listed, error) {
	if !d.scheduler.Wait(d.ctx, budget.Repair, d.exchangeCost()/2) {
		return nil, ErrClosed
	}
	return d.Detector.List(addr, timeout)
}

// PaceDiagnosis waits until background diagnosis may send that many packets. It returns false during a mass failure
// and until congestion is well over, when a measurement would add to the load and describe no link.
func (d *Detector) PaceDiagnosis(ctx context.Context, packets int) bool {
	return d.health.Level() == health.Calm && d.scheduler.Wait(ctx, budget.Diagnosis, packets)
}

// PaceRequested waits until a test that an operator has requested may send that many packets.
func (d *Detector) PaceRequested(ctx context.Context, packets int) bool {
	return d.scheduler.Wait(ctx, budget.Diagnosis, packets)
}

// TestRoute tests the direct link to a member, and updates its route.
func (d *Detector) TestRoute(ctx context.Context, m membership.Member) (direct, cut bool) {
	return d.prober.TestRoute(ctx, m)
}

// MayConnect charges a connection to the scheduler, and reports whether there was room.
func (d *Detector) MayConnect() bool { return d.scheduler.Try(budget.Repair, budget.DialCost) }

// AwaitConnect is MayConnect that waits for room. It reports false if the node has become congested meanwhile.
func (d *Detector) AwaitConnect(ctx context.Context) bool {
	return d.scheduler.Wait(ctx, budget.Repair, budget.DialCost) && !d.Congested()
}

// Strained, Congested and AtFloor give the capabilities the node's health.Level.
func (d *Detector) Strained() bool  { return d.health.Level() > health.Calm }
func (d *Detector) Congested() bool { return d.health.Level() >= health.Delayed }
func (d *Detector) AtFloor() bool   { return d.health.Level() >= health.Congested }

// LocalHealth returns the whole estimate.
func (d *Detector) LocalHealth() health.State { return d.health.State() }

// notePressureLocked passes the core's signs of overload to the node's health, and its level back.
func (d *Detector) notePressureLocked(now time.Time) {
	pressure := d.core.Pressure()
	d.tap.RollReplacesGossip.Store(pressure.RollReplacesGossip)
	d.contact.Covered.Store(pressure.RollCoversAll)
	d.health.NoteSuspects(len(d.inquiries) > 0, pressure.MassFailureUntil)
	if pressure.MassFailureUntil.After(now) {
		d.scheduler.SetMembers(d.table.Held())
	}
	if pressure.RefutationsUntil.After(now) {
		d.health.NoteRefutations(pressure.RefutationsUntil)
	}
	if congested := d.health.Level() >= health.Congested; congested != d.congested {
		d.congested = congested
		d.inbox.Put(membership.Congested{Congested: congested})
	}
}
