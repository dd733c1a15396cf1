package outbox

import (
	"context"
	"hash/maphash"
	"net/netip"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Another memberlist program sends each message to a few random members and relies on them to relay it. Dropping those
// messages breaks it: with five agents among three Alertmanagers, half of the silences were missing until the next
// state exchange. So a node relays each foreign message once, to as many plain members as a gossip round reaches.

var messageSeed = maphash.MakeSeed()

// PassOn relays another program's message, and does not retain it. It checks the limits before it does any other work,
// because anyone can send such messages.
func (o *Outbox) PassOn(message []byte) {
	receivers := min(o.cfg.PeerTable.PlainMembers(), o.cfg.GossipNodes)
	if receivers == 0 || len(message)+packet.MaxFrame > o.cfg.PacketSize || !o.passed.firstTime(maphash.Bytes(messageSeed, message)) ||
		!o.passing.affords(receivers) {
		return
	}
	copied := wire.EncodeUsers([][]byte{message})
	o.node.Go(func(context.Context) { // memberlist delivers messages one at a time, so this must not block
		for _, addr := range o.plainMembers() {
			o.node.Send(addr, copied) // a packet may be lost anyway
		}
	})
}

// plainMembers picks up to GossipNodes random plain memberlist members.
func (o *Outbox) plainMembers() []netip.AddrPort {
	var plain []netip.AddrPort
	for m := range o.node.View().All() {
		if m.State == membership.Alive && !m.Local && o.node.Plain(m.Addr) {
			plain = append(plain, m.Addr)
		}
	}
	return random.Some(plain, o.cfg.GossipNodes)
}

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
