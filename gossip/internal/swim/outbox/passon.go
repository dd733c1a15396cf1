package outbox

import (
	"context"
	"hash/maphash"
	"net/netip"

	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A program that gossips by memberlist itself sends each of its messages to a few members picked at random, and relies on them to hand it on. What ends
// here is lost to it: with five agents among three Alertmanagers, half of the silences were missing on the others until their next exchange of state. So a node hands on
// what is not for it, once, to as many plain members as get a round of gossip.

var messageSeed = maphash.MakeSeed()

// PassOn hands on a message of another program. The bytes are the caller's again when it returns. What may be sent is looked at before anything else is done for a
// message: anyone can send those.
func (o *Outbox) PassOn(message []byte) {
	receivers := min(o.cfg.PeerTable.PlainMembers(), o.cfg.GossipNodes)
	if receivers == 0 || len(message)+packet.MaxFrame > o.cfg.PacketSize || !o.passed.firstTime(maphash.Bytes(messageSeed, message)) ||
		!o.passing.affords(receivers) {
		return
	}
	copied := wire.EncodeUsers([][]byte{message})
	o.node.Go(func(context.Context) { // the engine hands out messages one by one
		for _, addr := range o.plainMembers() {
			o.node.Send(addr, copied) // a packet may be lost anyway
		}
	})
}

// plainMembers picks as many members at random that are plain memberlists as get a round of gossip.
func (o *Outbox) plainMembers() []netip.AddrPort {
	var plain []netip.AddrPort
	for m := range o.node.View().All() {
		if m.State == membership.Alive && !m.Local && o.node.Plain(m.Addr) {
			plain = append(plain, m.Addr)
		}
	}
	return random.Some(plain, o.cfg.GossipNodes)
}
