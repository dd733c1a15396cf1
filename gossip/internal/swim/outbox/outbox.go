// Package outbox sends, and rate limits, a node's messages other than memberlist's own. It gossips heartbeat's messages
// (share.go). It also sends messages directly to a few members: urgent evidence (direct.go), a leave or refutation that
// they missed (farewell.go), and other programs' gossip (passon.go).
package outbox

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/broadcast"
	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/membership"
)

// Node is what an Outbox needs from the detector. Once that is closing, no call starts work, and calls in progress end
// soon.
type Node interface {
	View() *membership.View
	// Understands reports whether a heartbeat node is at the address, and Plain whether a plain memberlist member is.
	Understands(netip.AddrPort) bool
	Plain(netip.AddrPort) bool
	// Send sends a memberlist message in its own packet, and reports whether it could. The packet may still be lost.
	Send(to netip.AddrPort, message []byte) bool
	// SendAsEngine is like Send, but the packet passes through the tap as memberlist's own do.
	SendAsEngine(to membership.Target, message []byte) bool
	// Detour repeats one of our messages by TCP to those of the members that UDP does not reach. DetourToSuccessor does
	// so for this node's successor in the ring. Neither blocks.
	Detour(class budget.Class, to []membership.Target, message []byte)
	DetourToSuccessor(informed []membership.Target, message []byte)
	// Offer queues a droppable input for the core, and reports whether there was room.
	Offer(membership.Input) bool
	// Go runs f in a goroutine that Close cancels and awaits. It returns false once the node has left or is closing.
	Go(f func(context.Context)) bool
}

// Config configures an Outbox.
type Config struct {
	Name, Cluster   string
	Encrypted       bool // outbound packets are encrypted
	CarryInAcks     bool // see swim.Config
	PacketSize      int
	RetransmitMult  int
	GossipNodes     int
	GossipInterval  time.Duration
	GossipToTheDead time.Duration
	PeerTable       *peers.PeerTable // of the node's peers
	Scheduler       *budget.Scheduler
	State           State // may be nil
}

// State is gossiped in the room that the detector's messages leave.
type State interface {
	News() *broadcast.Queue
	// Sum returns the anti-entropy checksum if it is due and fits, and otherwise nil.
	Sum(room int) []byte
}

type noState struct{ empty *broadcast.Queue }

func (s noState) News() *broadcast.Queue { return s.empty }
func (noState) Sum(int) []byte           { return nil }

// Outbox sends one node's messages. It is safe for concurrent use.
type Outbox struct {
	node        Node
	cfg         Config
	orders      *broadcast.Queue // messages that every node relays once
	relayed     once
	testimonies *broadcast.Queue
	gossiping   atomic.Bool // see gossipAlone
	share       share       // the queues' share of outbound packets

	sent      atomic.Uint64 // packets sent directly
	reminders reminders
	passing   bounded // for other programs' gossip
	passed    once
}

// maxOrders is how many messages of ours wait to be gossiped.
const maxOrders = 1024

// New returns the outbox of a node.
func New(node Node, cfg Config) *Outbox {
	if cfg.State == nil {
		cfg.State = noState{broadcast.New(1, cfg.PeerTable.Size, 0)}
	}
	return &Outbox{
		node: node, cfg: cfg, reminders: reminders{waiting: make(map[netip.AddrPort][][]byte)},
		orders:      broadcast.New(3*cfg.RetransmitMult, cfg.PeerTable.Size, maxOrders), // orders are rare and must arrive
		testimonies: newTestimonies(cfg.RetransmitMult, cfg.PeerTable.Size),
	}
}

// packetSize is the configured size, capped at what memberlist can fill.
func (o *Outbox) packetSize() int { return min(o.cfg.PacketSize, packet.Largest) }

// Spread queues a message's input for the core and relays the message, unless it was seen before. If the inbox is full,
// the message is not marked as seen, so its next copy is accepted. The bytes are copied.
func (o *Outbox) Spread(id uint64, message []byte, says membership.Input) {
	if !o.relayed.knows(id) && o.node.Offer(says) {
		o.Relay(id, message)
	}
}

// Knows reports whether a message with that ID was seen before.
func (o *Outbox) Knows(id uint64) bool { return o.relayed.knows(id) }

// Relay queues the message for gossip unless its ID was seen before. The bytes are copied.
func (o *Outbox) Relay(id uint64, message []byte) {
	if o.relayed.firstTime(id) {
		o.orders.Put("", slices.Clone(message))
	}
}

// Orders returns how many relayed messages wait to be gossiped.
func (o *Outbox) Orders() int { return o.orders.Len() }

// Sent counts the extra gossip packets for heartbeat's messages, and the packets sent directly to members.
func (o *Outbox) Sent() (alone, directly uint64) { return o.share.extra.Load(), o.sent.Load() }
