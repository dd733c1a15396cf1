package swim

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/probe"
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

// returnsByTCP is the state of spreadReturns.
type returnsByTCP struct {
	worker *wait.Worker
	latest atomic.Pointer[string] // the member that has returned last
}

// noteReturn follows the return of a member that was unreachable or failed. It does not block.
func (d *Detector) noteReturn(member string) {
	if !d.cfg.CarryInAcks && d.cfg.Verdicts != nil && d.prober.UsesTCP() {
		d.returns.latest.Store(&member)
		d.returns.worker.WakeUp()
	}
}

// spreadReturns passes returns on as a quorum is passed on: the successor makes sure that they reach everybody, and a
// random member that this takes few hops. memberlist reads no refutation from a stream, so they travel in state
// exchanges. One exchange carries all returns so far.
func (d *Detector) spreadReturns(ctx context.Context) (time.Duration, bool) {
	// The member itself sees no return, so it would be a gap in the ring. Suspects stay in it: a host that resumes
	// accuses the members that it was probing, and those accusations travel with its return.
	var others []membership.Member
	for _, m := range d.Others() {
		if listed(m) && !m.Unreachable && m.Name != *d.returns.latest.Load() {
			m.State = membership.Alive
			others = append(others, m)
		}
	}
	next, found := probe.Successor(d.cfg.Name, slices.Values(others))
	if !found {
		return 0, true
	}
	others = slices.DeleteFunc(others, func(m membership.Member) bool { return m.Name == next.Name })
	d.AwaitRound()
	var exchanges sync.WaitGroup
	for _, m := range append([]membership.Member{next}, random.Some(others, 1)...) {
		needed := d.prober.NeedsTCP(m.Name) && d.Understands(m.Addr)
		if needed && d.scheduler.Wait(ctx, budget.Evidence, d.exchangeCost()) {
			exchanges.Go(func() { _ = d.Exchange(m.Addr) }) // like a lost packet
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
