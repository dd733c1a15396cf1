package outbox

import (
	"context"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/wire"
)

// A member that leaves says so by gossip, which lasts for a second or two. Whoever hears no packets just then goes on to probe it, and would hold it
// failed for minutes, while all others hold it left. It says itself what it misses: it accuses the member. So those who know
// that it left tell the accuser, by the very message with which the member said goodbye: engines of all versions take it.

// bounded is a budget for whoever asks. Its zero value is ready.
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

// Remind tells the accuser of a member that it has left, if it has. It waits for nothing: the caller reads packets.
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
