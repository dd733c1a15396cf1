package outbox

import (
	"context"
	"net/netip"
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

// Correct sends a member's refutation to a node that still accuses it at that incarnation, if the refutation has
// reached that age. It does not block, because the tap calls it.
func (o *Outbox) Correct(to netip.AddrPort, member string, incarnation uint32, age time.Duration) {
	message := o.cfg.PeerTable.Refutation(member, incarnation, age)
	if message != nil && (o.node.Understands(to) || o.node.Plain(to)) {
		o.remind(to, message)
	}
}

// Remind tells an accuser that the subject has left, if it has. It does not block, because the tap calls it.
func (o *Outbox) Remind(accuser, subject string, incarnation uint32) {
	to, known := o.cfg.PeerTable.AddressOf(accuser)
	if !known || accuser == o.cfg.Name {
		return
	}
	if left, ok := o.cfg.PeerTable.Farewell(subject, incarnation, time.Now(), o.cfg.GossipToTheDead, o.cfg.GossipInterval); ok {
		o.remind(to, wire.EncodeDead(subject, subject, left))
	}
}

func (o *Outbox) remind(to netip.AddrPort, message []byte) {
	if !o.reminders.affords(1) {
		return
	}
	o.node.Go(func(context.Context) {
		if o.node.Send(to, message) {
			o.sent.Add(1)
		}
	})
}
