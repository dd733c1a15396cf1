package outbox

import (
	"context"
	"math/rand/v2"
	"sync/atomic"

	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// share gives our own messages, orders and testimonies, their part of what the node sends. The engine fills its packets with
// its own broadcasts first and offers what room is left: while it has much to say, as when a thousand nodes join, that is
// next to nothing for as long as it lasts. What is missing to a quarter of each packet is owed, and when a whole
// packet is owed, one of ours alone goes to one member. So nothing is taken from the engine, and while nothing of
// ours waits or the engine leaves room no packet is added; else one to four of the engine's at most.
type share struct {
	owed    atomic.Int64 // bytes, less than two packets
	turn    atomic.Uint32
	sending atomic.Bool   // a packet of ours is being made
	extra   atomic.Uint64 // packets sent so
}

// shareOf is the part of each packet that is ours: one in so many.
const shareOf = 4

// take hands out our messages for a packet with that much room. Orders and testimonies go first in turn, so that neither
// waits for the end of the other.
func (o *Outbox) take(overhead, room int) [][]byte {
	first, second := o.orders, o.testimonies
	if o.share.turn.Add(1)%2 == 0 {
		first, second = second, first
	}
	messages := first.Take(overhead, room)
	messages = append(messages, second.Take(overhead, room-packet.Size(messages, overhead))...)
	return append(messages, o.cfg.State.News().Take(overhead, room-packet.Size(messages, overhead))...) // a verdict never waits for a check
}

// Waiting is how many messages of ours wait to be gossiped.
func (o *Outbox) Waiting() int {
	return o.orders.Len() + o.testimonies.Len() + o.cfg.State.News().Len()
}

// Broadcasts hands out our messages for the room that the engine has left in a packet.
func (o *Outbox) Broadcasts(overhead, room int) [][]byte {
	var messages [][]byte
	if o.Waiting() == 0 {
		o.share.owed.Store(0)
	} else {
		messages = o.take(overhead, room)
		missing := o.packetSize()/shareOf - packet.Size(messages, overhead)
		// Room for our share that was not used was not needed, unless no message is that small.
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

// owe notes what our share lacked in a packet, and has it sent when that is a packet full. It runs in the
// engine's calls, so it waits for nothing.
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

// Redirect calls send with a member picked at random that understands our messages. It waits for nothing.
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
