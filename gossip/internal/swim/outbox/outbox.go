// Package outbox is what a node sends by itself beside what its engine does, and how much of it: messages of ours that are gossiped (share.go), and what goes directly to
// a few members because it is to be known at once (direct.go), because they have missed it (farewell.go) or because another program relies on it (passon.go).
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

// Node is what is done by way of the node. Once that is being closed none of it begins, and what is under way ends soon.
type Node interface {
	View() *membership.View
	// Understands says whether a node of ours is at the address, and Plain whether it is a member that is a plain memberlist.
	Understands(netip.AddrPort) bool
	Plain(netip.AddrPort) bool
	// Send sends one of the engine's messages in a packet of its own. It says whether it could; the packet may still be lost.
	Send(to netip.AddrPort, message []byte) bool
	// SendAsEngine is Send for a message that counts as the engine's own.
	SendAsEngine(to membership.Target, message []byte) bool
	// Offer tells the node's core what the network would tell again. It says whether there was room.
	Offer(membership.Input) bool
	// Go runs f in a goroutine that Close awaits, with a context that ends when Close begins. It does not when the node has left or is being closed.
	Go(f func(context.Context)) bool
}

// Config is what an Outbox goes by.
type Config struct {
	Name, Cluster   string
	Encrypted       bool // packets to others are
	CarryInAcks     bool // see swim.Config
	PacketSize      int
	RetransmitMult  int
	GossipNodes     int
	GossipInterval  time.Duration
	GossipToTheDead time.Duration
	PeerTable       *peers.PeerTable // of the node's peers
	State           State            // may be nil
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

// Outbox is that of one node. Its methods are safe for concurrent use, but for Testify and Summon.
type Outbox struct {
	node        Node
	cfg         Config
	orders      *broadcast.Queue // messages that everybody hands on once
	relayed     once
	testimonies *broadcast.Queue
	gossiping   atomic.Bool // see gossipAlone
	share       share       // of all in what is sent

	// For Testify and Summon.
	atOnce    budget.Budget // for what the core wants to be known at once
	questions budget.Budget // for asking for testimonies
	answers   budget.Budget // for those who ask

	sent      atomic.Uint64 // directly
	reminders bounded       // that a member has left
	passing   bounded       // of what other programs gossip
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
		node: node, cfg: cfg,
		orders:      broadcast.New(3*cfg.RetransmitMult, cfg.PeerTable.Size, maxOrders), // orders are rare and must arrive
		testimonies: newTestimonies(cfg.RetransmitMult, cfg.PeerTable.Size),
	}
}

// packetSize is that within what the engine can fill.
func (o *Outbox) packetSize() int { return min(o.cfg.PacketSize, packet.Largest) }

// Spread tells the core what a message says, and hands the message on, unless it went this way before. One that finds no room here stays unknown, so
// that its next copy is taken. The bytes are copied.
func (o *Outbox) Spread(id uint64, message []byte, says membership.Input) {
	if !o.relayed.knows(id) && o.node.Offer(says) {
		o.Relay(id, message)
	}
}

// Relay queues the message unless one with that ID went this way before. The
// bytes are copied.
func (o *Outbox) Relay(id uint64, message []byte) {
	if o.relayed.firstTime(id) {
		o.orders.Put("", slices.Clone(message))
	}
}

// Orders is how many messages wait that everybody hands on.
func (o *Outbox) Orders() int { return o.orders.Len() }

// Sent counts the packets with messages of ours alone, and those that went directly to members.
func (o *Outbox) Sent() (alone, directly uint64) { return o.share.extra.Load(), o.sent.Load() }
