package gossip

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// The detectors: who decides that a member failed.
const (
	// DetectorMemberlist leaves it to the engine alone.
	DetectorMemberlist = "memberlist"
	// DetectorVerdicts lets witnesses decide before the engine does, and holds back for a moment what
	// the engine says without them.
	DetectorVerdicts = "verdicts"
)

// Detectors lists the values of Config.Detector, the default first. The slice is the caller's.
func Detectors() []string { return []string{DetectorVerdicts, DetectorMemberlist} }

// verdicts are the core's settings; nil when the engine decides.
func (c Config) verdicts() *membership.Verdicts {
	if c.Detector != DetectorVerdicts {
		return nil
	}
	return &membership.Verdicts{
		Witnesses:     c.VerdictWitnesses,
		Quorum:        c.VerdictQuorum,
		Controls:      c.VerdictControls,
		Patience:      c.VerdictPatience,
		Silence:       c.VerdictSilence,
		Stall:         c.VerdictStall,
		Restart:       c.VerdictRestart,
		PatienceMax:   c.VerdictPatienceMax,
		Probation:     cmp.Or(c.VerdictProbation, -1),
		ProbeInterval: c.ProbeInterval,
		ProbeTimeout:  c.ProbeTimeout,
		EngineTimeout: time.Duration(c.SuspicionMult) * c.ProbeInterval,
	}
}

// Case returns how a member is judged, or would be; false for one that is not known.
func (n *Node) Case(name string) (membership.Case, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drainLocked()
	return n.core.Case(name)
}

// carryOut does what the core asks for. It runs under n.mu, so it only starts things.
func (n *Node) carryOut(effect membership.Effect) {
	switch e := effect.(type) {
	case membership.Changed:
		n.events.Append(Event{Change: e.Change})
		n.viewChanged()
		if e.Change.Kind == membership.ChangeFailed {
			n.healer.Failed()
		}
		n.book.Doubt(e.Change.Member.Name, e.Change.Member.State == membership.Failed && !e.Change.Member.Probation)
		if n.cfg.Detector == DetectorVerdicts {
			n.tap.Suspects.Note(e.Change.Member)
		}
	case membership.Probe:
		n.look(func(ctx context.Context) { n.probes.Look(ctx, e) })
	case membership.PatientProbe:
		n.look(func(ctx context.Context) { n.probes.LookPatiently(ctx, e) })
	case membership.Listen:
		if at := n.tap.LastHeard(e.Subject.Name, e.Subject.Addr); !at.IsZero() && n.hearsOthers() {
			n.inbox.Put(membership.Heard{Subject: e.Subject.Name, At: at})
		}
	case membership.Testify:
		n.outbox.Testify(e)
	case membership.Summon:
		n.outbox.Summon(e)
	case membership.Reconcile:
		n.reconcile(e.Subject)
	case membership.GiveUp:
		n.tap.TellEngine(wire.EncodeDead(e.Subject, n.cfg.Name, e.Incarnation))
	case membership.Refute: // the engine does, unless the incarnation is older than its own
		n.tap.TellEngine(wire.EncodeSuspect(n.cfg.Name, e.Witness, e.Incarnation))
	}
}

// loopback is where this node reaches its own socket. Its advertised address may lead through a NAT.
func (n *Node) loopback() netip.AddrPort {
	if n.sockets == nil {
		return n.address()
	}
	ip, err := netip.ParseAddr(cmp.Or(n.cfg.Bind, "0.0.0.0"))
	switch {
	case err != nil: // the name of an interface
		ip = n.address().Addr()
	case ip.IsUnspecified():
		ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return netip.AddrPortFrom(ip, uint16(n.sockets.Port()))
}

// look starts a look unless the node has left or is being closed.
func (n *Node) look(f func(context.Context)) {
	if !n.left.Load() {
		n.tryLook(f)
	}
}

// reconcile exchanges state with a member that answers though the engine holds it dead, one at a time: if others
// wait, the core asks for them again.
func (n *Node) reconcile(t membership.Target) {
	if !n.reconciling.CompareAndSwap(false, true) {
		return
	}
	begun := n.goOn(func(context.Context) {
		defer n.reconciling.Store(false)
		if err := n.exchange(t.Addr.String()); err != nil {
			n.log.Debug().Err(err).Str("member", t.Name).Msg("it answers although memberlist lists it as dead; the state exchange with it failed and will be retried")
		}
	})
	if !begun {
		n.reconciling.Store(false)
	}
}

// endLooks ends the looks that are under way, once n.ctx is done. The engine must still run: its pings
// end when they are acked or time out.
func (n *Node) endLooks() {
	ended := make(chan struct{})
	go func() {
		n.looks.Wait()
		close(ended)
	}()
	longest := n.cfg.ProbeInterval * time.Duration(n.cfg.AwarenessMax)
	for {
		n.tap.FinishProbes(longest)
		select {
		case <-ended:
			return
		case <-time.After(5 * time.Millisecond): // a ping may have begun just now
		}
	}
}
