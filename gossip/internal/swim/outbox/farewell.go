package outbox

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
)

// A leave is gossiped for only a second or two. A node that misses it keeps probing the member, and would consider it
// failed for minutes while all others know that it left. Its accusation reveals that it missed the leave. So nodes that
// know of the leave send the accuser the original leave message, which every version of memberlist accepts.

// reminders are the messages that wait for a packet, by recipient. One stale packet of gossip can call for dozens.
type reminders struct {
	mu      sync.Mutex
	waiting map[netip.AddrPort][][]byte // guarded by mu; each entry has been charged to the scheduler
}

// collectFor is how long a reminder waits for others to the same node.
const collectFor = 2 * time.Millisecond

// Correct sends a member's refutation to a node that still accuses it at that incarnation, if the refutation has
// reached that age. It does not block, because the tap calls it.
func (o *Outbox) Correct(to netip.AddrPort, member string, incarnation uint32, age time.Duration) {
	message := o.cfg.PeerTable.Refutation(member, incarnation, age)
	if message != nil && (o.node.Understands(to) || o.node.Plain(to)) {
		class := budget.Evidence
		if member == o.cfg.Name {
			class = budget.Refutation
		}
		o.remind(class, to, message)
	}
}

// Remind tells an accuser that the subject has left, if it has. It does not block, because the tap calls it.
func (o *Outbox) Remind(accuser, subject string, incarnation uint32) {
	to, known := o.cfg.PeerTable.AddressOf(accuser)
	if !known || accuser == o.cfg.Name {
		return
	}
	if left, ok := o.cfg.PeerTable.Farewell(subject, incarnation, time.Now(), o.cfg.GossipToTheDead, o.cfg.GossipInterval); ok {
		o.remind(budget.Repair, to, wire.EncodeDead(subject, subject, left))
	}
}

// remind drops a message for which there is no room. The next accusation calls for it again.
func (o *Outbox) remind(class budget.Class, to netip.AddrPort, message []byte) {
	r := &o.reminders
	r.mu.Lock()
	defer r.mu.Unlock()
	batch := append(r.waiting[to], message)
	if len(batch) > 1 {
		if packet.Size(batch, packet.Message) <= o.wholeRoom() {
			r.waiting[to] = batch
		}
		return
	}
	if o.cfg.Scheduler.Try(class, 1) && o.node.Go(func(ctx context.Context) { o.sendReminders(ctx, to) }) {
		r.waiting[to] = batch
	}
}

func (o *Outbox) sendReminders(ctx context.Context, to netip.AddrPort) {
	wait.For(ctx, collectFor)
	o.reminders.mu.Lock()
	batch := o.reminders.waiting[to]
	delete(o.reminders.waiting, to)
	o.reminders.mu.Unlock()
	if o.node.Send(to, wire.EncodeCompound(batch)) {
		o.sent.Add(1)
	}
}
