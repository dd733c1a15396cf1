package tap

import (
	"net"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
)

// QueueLasts is how many gossip intervals a message may wait in the queues of the nodes that pass it on.
const QueueLasts = 50

// Sender says how far the source of an alive message vouches for its subject.
type Sender uint8

const (
	// FromStalePeer is a node that is just returning itself, and may have queued the message long ago, or one that has
	// just started, and repeats whatever its seed lists.
	FromStalePeer Sender = iota
	// FromCurrentPeer is any other node. Those gossip the return of a failed member only after a ping.
	FromCurrentPeer
	// FromSubject is the member itself.
	FromSubject
)

// Screening says what the tap does with an inbound alive message. memberlist gets it in any case.
type Screening uint8

const (
	Report Screening = iota // record it, and tell the core
	Record                  // only record it
	Ignore                  // neither, because the delegate will reject it
)

// senderOf classifies the source of the packet that is being read.
func (t *Tap) senderOf(alive wire.Seen) Sender {
	udp, ok := t.from.(*net.UDPAddr)
	if !ok {
		return FromCurrentPeer
	}
	switch from := peers.PlainAddr(udp.AddrPort()); {
	case from == peers.PlainAddr(alive.Addr):
		return FromSubject
	case t.cfg.PeerTable.Current(from, QueueLasts*t.cfg.GossipInterval):
		return FromCurrentPeer
	}
	return FromStalePeer
}

// ReplayAlive handles an alive message that Config.Screen has ignored, as if it arrived again.
func (t *Tap) ReplayAlive(alive wire.Seen) {
	message, err := peers.EncodeAlive(peers.EntryOf(alive), alive.Incarnation)
	if err != nil {
		return // counts as a lost packet
	}
	t.reading.Lock()
	t.from = inProcess{}
	t.seeAlive(alive, true)
	t.reading.Unlock()
	t.TellEngine(message)
}
