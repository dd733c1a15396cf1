package outbox

import (
	"context"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Testify sends testimonies as the core requests.
func (o *Outbox) Testify(t membership.Testify) {
	from := &o.atOnce
	switch { // separate budgets, so that requests from peers cannot starve urgent messages; dropped ones are repeated
	case t.Asker != "":
		from = &o.questions
	case t.Quietly && len(t.To) == 1: // an answer
		from = &o.answers
	}
	message := encodeTestimony(t, o.packetSize())
	if message == nil {
		return
	}
	sent := o.sendDirectly(from, o.frame([][]byte{message}), t.To)
	if !t.Quietly || !sent && len(t.To) > 1 && from == &o.atOnce { // gossip packs many subjects into one packet
		o.testimonies.Put(t.Subject, message)
		o.gossipAlone()
	}
}

// Summon sends this node's accusation directly to a suspect's witnesses, or to the suspect itself.
func (o *Outbox) Summon(s membership.Summon) {
	message := wire.EncodeSuspect(s.Subject, o.cfg.Name, s.Incarnation)
	if len(s.To) != 1 || s.To[0].Name != s.Subject {
		o.sendDirectly(&o.atOnce, message, s.To)
	} else if o.answers.Take(1, time.Now()) { // past the tap, which would record it as this node's own accusation
		o.node.Go(func(context.Context) { o.node.Send(s.To[0].Addr, message) })
	}
}

// Tell sends a memberlist message to each of the members, of which there may be at most budget.Burst.
func (o *Outbox) Tell(to []membership.Target, message []byte) {
	o.sendDirectly(new(budget.Budget), message, to)
}

// sendDirectly sends a memberlist message to each of the members in its own packet, if the budget allows. It does not
// block.
func (o *Outbox) sendDirectly(from *budget.Budget, message []byte, to []membership.Target) bool {
	if len(to) == 0 || !from.Take(len(to), time.Now()) {
		return false
	}
	return o.node.Go(func(context.Context) {
		for _, t := range to {
			if o.node.SendAsEngine(t, message) { // else gossip has it as well
				o.sent.Add(1)
			}
		}
	})
}
