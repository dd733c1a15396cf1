package outbox

import (
	"context"
	"math/rand/v2"
	"sync/atomic"

	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// share guarantees heartbeat's messages a part of the node's gossip. memberlist fills packets with its own broadcasts
// first and offers only the remaining room, which is almost none while it is busy, as when a thousand nodes join. The
// shortfall from a quarter of each packet accumulates as a debt. When the debt reaches a whole packet, the node sends
// one extra packet of heartbeat's messages to one member. memberlist thus loses no room, and there is at most one extra
// packet per four of its own, and none while it leaves enough room or nothing is queued.
type share struct {
	owed    atomic.Int64 // bytes, less than two packets
	turn    atomic.Uint32
	sending atomic.Bool   // an extra packet is being built
	extra   atomic.Uint64 // extra packets sent
}

// shareOf reserves 1/shareOf of each packet for heartbeat's messages.
const shareOf = 4

// take returns queued messages that fit into room. Orders and testimonies alternate in going first, so that neither
// starves the other.
func (o *Outbox) take(overhead, room int) [][]byte {
	first, second := o.orders, o.testimonies
	if o.share.turn.Add(1)%2 == 0 {
		first, second = second, first
	}
	messages := first.Take(overhead, room)
	messages = append(messages, second.Take(overhead, room-packet.Size(messages, overhead))...)
	// Gossiped state goes last, so that it never delays a verdict.
	return append(messages, o.cfg.State.News().Take(overhead, room-packet.Size(messages, overhead))...)
}

// Waiting is how many messages of ours wait to be gossiped.
func (o *Outbox) Waiting() int {
	return o.orders.Len() + o.testimonies.Len() + o.cfg.State.News().Len()
}

// Broadcasts returns heartbeat's messages for the room that memberlist has left in a packet.
func (o *Outbox) Broadcasts(overhead, room int) [][]byte {
	var messages [][]byte
	if o.Waiting() == 0 {
		o.share.owed.Store(0)
	} else {
		messages = o.take(overhead, room)
		missing := o.packetSize()/shareOf - packet.Size(messages, overhead)
		// Unused room adds no debt, unless no queued message was small enough for it.
		if missing > 0 && (len(messages) == 0 || room < o.packetSize()/shareOf) {
			o.owe(missing)
		}
	}
	if len(messages) == 0 && room >= o.wholeRoom() {
		return nil // no packet is sent for the sum of boards alone
	}
	if sum := o.cfg.State.Sum(room - packet.Size(messages, overhead) - overhead); sum != nil {
		messages = append(messages, sum)
	}
	return messages
}

// wholeRoom is what a packet has room for when nothing else is in it.
func (o *Outbox) wholeRoom() int {
	return packet.Room(o.packetSize(), o.cfg.Cluster, o.cfg.Encrypted)
}

// owe adds to the debt, and sends an extra packet when that reaches a packet's size. memberlist's goroutines call it,
// so it does not block.
func (o *Outbox) owe(missing int) {
	if o.share.owed.Add(int64(missing)) < int64(o.packetSize()) || o.share.sending.Swap(true) {
		return
	}
	o.share.owed.Store(0)
	begun := o.node.Go(func(context.Context) {
		defer o.share.sending.Store(false)
		o.sendOwn()
	})
	if !begun {
		o.share.sending.Store(false)
	}
}

// sendOwn sends a packet of our messages alone to a member picked at random.
func (o *Outbox) sendOwn() {
	to, ok := o.someAgent()
	if !ok {
		return
	}
	messages := o.take(packet.Message, o.wholeRoom())
	if len(messages) > 0 && o.node.SendAsEngine(to, wire.EncodeUsers(messages)) {
		o.share.extra.Add(1)
	}
}

// Redirect calls send with a random live heartbeat member. It does not block.
func (o *Outbox) Redirect(send func(membership.Target)) {
	o.node.Go(func(context.Context) {
		if to, ok := o.someAgent(); ok {
			send(to)
		}
	})
}

// someAgent picks a member that is up and understands our messages.
func (o *Outbox) someAgent() (picked membership.Target, ok bool) {
	seen := 0
	for m := range o.node.View().All() {
		if !m.Local && (m.State == membership.Alive || m.State == membership.Suspect) && o.node.Understands(m.Addr) {
			if seen++; rand.IntN(seen) == 0 {
				picked = membership.Target{Name: m.Name, Addr: m.Addr}
			}
		}
	}
	return picked, seen > 0
}
