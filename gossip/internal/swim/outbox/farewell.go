package outbox

import (
	"context"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/wire"
)

// A leave is gossiped for only a second or two. A node that misses it keeps probing the member, and would consider it
// failed for minutes while all others know that it left. Its accusation reveals that it missed the leave. So nodes that
// know of the leave send the accuser the original leave message, which every version of memberlist accepts.

// bounded is a budget that is safe for concurrent use. Its zero value is ready.
type bounded struct {
	mu     sync.Mutex
	budget budget.Budget // guarded by mu
}

// affords says whether that many packets may be sent now, and counts them if so.
func (b *bounded) affords(packets int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.budget.Take(packets, time.Now())
}

// Remind tells an accuser that the subject has left, if it has. It does not block, because the tap calls it.
func (o *Outbox) Remind(accuser, subject string, incarnation uint32) {
	to, known := o.cfg.PeerTable.AddressOf(accuser)
	if !known || accuser == o.cfg.Name {
		return
	}
	left, ok := o.cfg.PeerTable.Farewell(subject, incarnation, time.Now(), o.cfg.GossipToTheDead, o.cfg.GossipInterval)
	if !ok || !o.reminders.affords(1) {
		return
	}
	o.node.Go(func(context.Context) {
		if o.node.Send(to, wire.EncodeDead(subject, subject, left)) {
			o.sent.Add(1)
		}
	})
}
