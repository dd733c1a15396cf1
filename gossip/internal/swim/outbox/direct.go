package outbox

import (
	"context"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Testify sends testimonies as the core requests. Those for several members are gossiped if the scheduler has no room,
// because gossip packs many subjects into one packet. The core repeats requests, and so gets their responses again.
func (o *Outbox) Testify(t membership.Testify) {
	message := encodeTestimony(t, o.packetSize())
	if message == nil {
		return
	}
	class := budget.Evidence
	if t.Asker != "" || t.Quietly && len(t.To) <= 1 {
		class = budget.Repair
	}
	sent := o.sendDirectly(class, o.frame([][]byte{message}), t.To)
	o.node.Detour(class, t.To, message)
	if t.Quietly && class == budget.Evidence {
		o.node.DetourToSuccessor(t.To, message)
	}
	if !t.Quietly || !sent && class == budget.Evidence {
		o.testimonies.Put(t.Subject, message)
		o.gossipAlone()
	}
}

// Withdraw stops gossiping the testimonies about a member that has refuted.
func (o *Outbox) Withdraw(subject string) { o.testimonies.Remove(subject) }

// Summon sends this node's accusation directly to a suspect's witnesses, or to the suspect itself.
func (o *Outbox) Summon(s membership.Summon) {
	message := wire.EncodeSuspect(s.Subject, o.cfg.Name, s.Incarnation)
	if len(s.To) != 1 || s.To[0].Name != s.Subject {
		o.sendDirectly(budget.Evidence, message, s.To)
		// memberlist reads no accusation from a stream, so a request for testimonies stands in for it.
		request := wire.Testimony{Subject: s.Subject, Incarnation: s.Incarnation, Asker: o.cfg.Name}
		if encoded, err := wire.Encode(&request); err == nil { // names in the core are short enough
			o.node.Detour(budget.Evidence, s.To, encoded)
		}
	} else if o.cfg.Scheduler.Try(budget.Probe, 1) { // past the tap, which would record it as this node's own accusation
		o.node.Go(func(context.Context) { o.node.Send(s.To[0].Addr, message) })
	}
}

func (o *Outbox) sendDirectly(class budget.Class, message []byte, to []membership.Target) bool {
	return len(to) > 0 && o.cfg.Scheduler.Try(class, len(to)) && o.Tell(to, message)
}

// Tell sends a memberlist message to each of the members in its own packet. It does not block, and returns false if the
// node is closing.
func (o *Outbox) Tell(to []membership.Target, message []byte) bool {
	return o.node.Go(func(context.Context) {
		for _, t := range to {
			if o.node.SendAsEngine(t, message) { // else gossip has it as well
				o.sent.Add(1)
			}
		}
	})
}
