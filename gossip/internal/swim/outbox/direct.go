package outbox

import (
	"context"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Testify sends testimonies as the core wants it.
func (o *Outbox) Testify(t membership.Testify) {
	from := &o.atOnce
	switch { // what is left out is asked again; and who asks, which anybody may, cannot use up what is to be known at once
	case t.Asker != "":
		from = &o.questions
	case t.Quietly:
		from = &o.answers
	}
	message := encodeTestimony(t, o.packetSize())
	if message == nil {
		return
	}
	if !t.Quietly { // else it is for those few alone
		o.testimonies.Put(t.Subject, message)
	}
	o.sendDirectly(from, wire.EncodeUsers([][]byte{message}), t.To)
}

// Summon has members look at a suspect.
func (o *Outbox) Summon(s membership.Summon) {
	o.sendDirectly(&o.atOnce, wire.EncodeSuspect(s.Subject, o.cfg.Name, s.Incarnation), s.To)
}

// Tell sends one of the engine's messages to each of the members, budget.Burst at most.
func (o *Outbox) Tell(to []membership.Target, message []byte) {
	o.sendDirectly(new(budget.Budget), message, to)
}

// sendDirectly sends one of the engine's messages to each of the members, in a packet of its own and beside gossip, if the budget allows
// that. It waits for nothing.
func (o *Outbox) sendDirectly(from *budget.Budget, message []byte, to []membership.Target) {
	if len(to) == 0 || !from.Take(len(to), time.Now()) {
		return
	}
	o.node.Go(func(context.Context) {
		for _, t := range to {
			if o.node.SendAsEngine(t, message) { // else gossip has it as well
				o.sent.Add(1)
			}
		}
	})
}
