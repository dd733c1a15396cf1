package swim

import (
	"context"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/random"
	"heartbeat/membership"
)

// Evidence travels in packets. This file repeats it by TCP where probes have found UDP blocked (probe/tcponly.go).

// Detour sends one of our messages by TCP to those of the members that need it. It does not block.
func (d *Detector) Detour(class budget.Class, to []membership.Target, message []byte) {
	if d.cfg.CarryInAcks { // user messages are the owner's
		return
	}
	for _, t := range to {
		needed := d.prober.NeedsTCP(t.Name) && d.Understands(t.Addr)
		if needed && d.scheduler.Try(class, budget.DialCost) {
			d.Go(func(ctx context.Context) {
				_ = d.SendOnStream(ctx, membership.Member{Name: t.Name, Addr: t.Addr}, message) // like a lost packet
			})
		}
	}
}

// DetourToSuccessor is Detour for this node's successor in the ring, unless it is among those that have the message.
func (d *Detector) DetourToSuccessor(informed []membership.Target, message []byte) {
	d.Go(func(context.Context) { // the caller may hold the lock of the view
		if next, needed := d.prober.SuccessorWithoutUDP(); needed && !slices.Contains(informed, next) {
			d.Detour(budget.Evidence, []membership.Target{next}, message)
		}
	})
}

// noteReturn follows the return of a member that was unreachable or failed. It does not block.
func (d *Detector) noteReturn() {
	if !d.cfg.CarryInAcks && d.cfg.Verdicts != nil && d.prober.UsesTCP() {
		d.returns.WakeUp()
	}
}

// spreadReturns passes returns on as a quorum is passed on: the successor makes sure that they reach everybody, and a
// random member that this takes few hops. memberlist reads no refutation from a stream, so they travel in state
// exchanges. One exchange carries all returns so far.
func (d *Detector) spreadReturns(ctx context.Context) (time.Duration, bool) {
	var to []membership.Target
	if next, needed := d.prober.SuccessorWithoutUDP(); needed {
		to = append(to, next)
	}
	others := slices.DeleteFunc(d.Others(), func(m membership.Member) bool { return m.State != membership.Alive })
	for _, m := range random.Some(others, 1) {
		if d.prober.NeedsTCP(m.Name) {
			to = append(to, membership.Target{Name: m.Name, Addr: m.Addr})
		}
	}
	d.AwaitRound()
	var exchanges sync.WaitGroup
	for _, t := range slices.Compact(to) {
		if d.Understands(t.Addr) && d.scheduler.Wait(ctx, budget.Evidence, d.exchangeCost()) {
			exchanges.Go(func() { _ = d.Exchange(t.Addr) }) // like a lost packet
		}
	}
	exchanges.Wait()
	return 0, true
}

// summon sends an accusation. One for the suspect itself takes the path on which that answers (rule 5).
func (d *Detector) summon(s membership.Summon) {
	relay, cut := d.table.AddressOf(d.prober.Via(s.Subject))
	switch {
	case s.To[0].Name != s.Subject:
	case cut: // the relay has the refutation, or passes the accusation on
		s.To[0].Addr = relay
	case d.prober.NeedsTCP(s.Subject): // one state exchange carries the accusation, and the next its refutation
		d.reconcile(s.To[0])
	}
	d.outbox.Summon(s)
}
