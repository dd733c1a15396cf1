// Package tap sits between a node's engine, memberlist, and its transport. It reads what the engine does not tell: who accuses whom, and at which incarnation. What
// comes in it changes in nothing; of what goes out, everybody gets what is for him (audience.go). And it sends what the node itself has to say in the engine's words (send.go).
package tap

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/swim/isolation"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Node is what is done by way of the node. The tap calls it while packets pass, so none of it waits.
type Node interface {
	// Offer tells the node's core what the network would tell again. It says whether there was room.
	Offer(membership.Input) bool
	// Address is where the others reach this node.
	Address() netip.AddrPort
	// HearsOthers says whether this node may say what it hears: not while it reads late itself.
	HearsOthers() bool
	// Disputed takes that somebody holds a member alive that is gone here.
	Disputed(name string)
	// Remind tells the accuser of a member that it has left, if it has.
	Remind(accuser, subject string, incarnation uint32)
	// RefusedAt takes that the machine of a member refuses packets.
	RefusedAt(netip.AddrPort)
	// PingedBy takes a ping that another heartbeat node sent itself, rather than its memberlist.
	PingedBy(netip.AddrPort)
	// Checkup takes a request of `heartbeat doctor`, which the engine does not see.
	Checkup(from netip.AddrPort, seqNo uint32, request wire.Checkup)
	// Carried takes a message that arrived in an ack. from is not valid if the transport does not know it.
	Carried(from netip.AddrPort, message []byte)
	// Probed takes the outcome of a routine ping.
	Probed(member string, rtt time.Duration, answered bool)
	// Redirect calls send with a live agent, if there is one.
	Redirect(send func(membership.Target))
	// Metered returns the connection, or one that counts its bytes.
	Metered(conn net.Conn, addr string) net.Conn
}

// Config is what a Tap goes by.
type Config struct {
	Name, Cluster          string
	Port                   uint16                // of an alive message that names none
	Allowed                func(netip.Addr) bool // whether members may have that address
	Keys                   func() [][]byte       // the primary one first; nil without encryption
	AcceptPlain, SendPlain bool                  // while the cluster moves to encryption
	Verdicts               bool                  // witnesses decide who has failed, so every sign of life counts
	HidePort               bool                  // the engine's pings name no port to answer at
	VouchFor               time.Duration         // how long it is believed that a node of ours runs where a member is gone
	ProbeTimeout           time.Duration
	ProbeInterval          time.Duration
	RetransmitMult         int
	SuspicionTimeout       time.Duration      // memberlist's shortest, with up to ten members
	PeerTable              *peers.PeerTable   // of the node's peers
	Contact                *isolation.Contact // with them
	Logger                 zerolog.Logger
	PacketSize             int // memberlist's UDPBufferSize

	CarryInAcks, AdmitAny, ReplyAddress, SendMayBlock bool // see swim.Config
}

// Tap is that of one node. Its methods are safe for concurrent use.
//
// Outbound packets show what the engine itself has accepted, for it gossips on
// every suspicion, refutation and death that it believes; inbound ones show
// the same one gossip round earlier, and who said it.
type Tap struct {
	Suspects peers.Listener
	Pings    peers.Pings // that wait for an answer
	Sent     wire.Traffic
	Hush     peers.Hush // over the node's memory of failed and left members

	node   Node
	cfg    Config
	peeker *wire.Peeker
	// Bound once: a function value made for each packet would be an allocation for each packet.
	seenIn       func(wire.Seen)
	seenUnheeded func(wire.Seen)               // seenIn for a packet whose alive messages the engine does not take
	inner        memberlist.Transport          // to the others
	carrier      memberlist.NodeAwareTransport // what Wrap has returned
	Inject       func(*memberlist.Packet)      // hands the engine a packet as if it had arrived; drops it rather than wait
	relay        sync.WaitGroup                // the goroutine of a transport without hooks
	stop         chan struct{}

	sending  atomic.Int32 // goroutines of write
	outgoing sync.Pool    // of *outgoing
	trips    trips
	senders  senders
	settled  atomic.Pointer[time.Time] // the last call of Settle for a quorum

	reading sync.Mutex // held by Inbound: two goroutines may bring packets while the sockets change
	// Of the packet that Inbound looks at.
	from       net.Addr // guarded by reading
	byStranger bool     // guarded by reading; it answers a question of this node's own, and nothing says that the sender is of this cluster
}

// New returns the tap of a node, which begins with Wrap.
func New(node Node, cfg Config) *Tap {
	options := []wire.PeekerOption{wire.ExpandUpTo(cfg.PacketSize)}
	if cfg.AcceptPlain {
		options = append(options, wire.AcceptPlain())
	}
	t := &Tap{node: node, cfg: cfg, peeker: wire.NewPeeker(cfg.Cluster, cfg.Keys, options...), stop: make(chan struct{})}
	t.seenIn = func(s wire.Seen) { t.see(s, membership.SourceInbound) }
	t.seenUnheeded = func(s wire.Seen) {
		if s.Kind != wire.Alive {
			t.seenIn(s)
		}
	}
	t.outgoing.New = t.newOutgoing
	return t
}

// Stats counts what was read.
func (t *Tap) Stats() wire.Stats { return t.peeker.Stats() }

// Inbound looks at a packet that has arrived and returns it for the engine, or nil to drop it.
func (t *Tap) Inbound(p *memberlist.Packet) *memberlist.Packet {
	// A packet that the tap cannot read is the engine's to judge, but for
	// those that it may not survive.
	visit, source := t.seenIn, t.sourceOf(p)
	if !t.heeds(source) {
		visit = t.seenUnheeded
	}
	t.reading.Lock()
	defer t.reading.Unlock()
	t.from, t.byStranger = source, false
	err := t.peeker.Peek(p.Buf, visit)
	if errors.Is(err, wire.ErrUnsafe) || t.byStranger { // the news beside the answer would make his cluster's members ours
		return nil
	}
	if from, ok := source.(*net.UDPAddr); ok && err == nil {
		t.senders.note(peers.PlainAddr(from.AddrPort()), p.Timestamp)
	}
	if err == nil && t.cfg.Verdicts {
		name, addr := t.Suspects.Heard(source, p.Timestamp)
		if name != "" && !t.Taken(addr, name) && t.node.HearsOthers() {
			t.node.Offer(membership.Heard{Subject: name})
		}
	}
	return p
}

// sourceOf returns the packet's source, as a UDP address if a transport of another kind names an IP and a port.
func (t *Tap) sourceOf(p *memberlist.Packet) net.Addr {
	if _, udp := p.From.(*net.UDPAddr); !udp && p.From != nil && t.cfg.ReplyAddress {
		if addr, err := netip.ParseAddrPort(p.From.String()); err == nil {
			return net.UDPAddrFromAddrPort(addr)
		}
	}
	return p.From
}

// Taken says whether another member, or this node, is where the suspect is or was: a packet from there is no sign of it.
func (t *Tap) Taken(addr netip.AddrPort, suspect string) bool {
	return addr == peers.PlainAddr(t.node.Address()) || t.cfg.PeerTable.HasOther(suspect, addr)
}

// heeds says whether the engine takes alive messages from the sender of a packet, whomever they are about.
func (t *Tap) heeds(from net.Addr) bool {
	udp, ok := from.(*net.UDPAddr)
	return !ok || t.cfg.Allowed(udp.AddrPort().Addr().Unmap())
}

// engineTakes says whether the engine takes such an alive message, as far as the message itself tells: it must pass
// what aliveNode of memberlist and the node's delegate look at before anything changes. The peeker shows none with more meta
// data than is possible, and versions of 0 when some are missing.
func (t *Tap) engineTakes(s wire.Seen) bool {
	admitted := t.cfg.AdmitAny || peers.SpeaksOurs(s.Versions) && peers.CheckName(s.Node) == nil
	return admitted && peers.Usable(s.Addr) && t.cfg.Allowed(s.Addr.Addr().Unmap())
}

func (t *Tap) see(s wire.Seen, source membership.Source) {
	inbound, book := source == membership.SourceInbound, t.cfg.PeerTable
	switch s.Kind {
	case wire.Suspect:
		if !t.cfg.AdmitAny && peers.CheckName(s.From) != nil {
			return
		}
		t.accusedBySender(s, source)
		book.Suspect(s.Node, s.Incarnation)
		t.node.Offer(membership.Accused{Subject: s.Node, Incarnation: s.Incarnation, Accuser: s.From, Source: source})
		if inbound {
			t.node.Remind(s.From, s.Node, s.Incarnation)
		}
	case wire.Alive:
		t.seeAlive(s)
	case wire.Dead:
		t.accusedBySender(s, source)
		leaves := s.From == s.Node
		if known := book.Dead(s.Node, s.Incarnation, leaves); known && leaves {
			// The engine tells the core itself when it still holds the member; when it gave the member up as failed before, only this record turns failed into left.
			t.node.Offer(membership.Record{Name: s.Node, Incarnation: s.Incarnation, State: membership.Left, By: s.Node})
		}
		if !leaves && inbound {
			t.node.Remind(s.From, s.Node, s.Incarnation)
		}
	case wire.Ack:
		if inbound { // only then is t.from guarded
			if from, ok := t.from.(*net.UDPAddr); ok {
				t.timeAck(s.SeqNo, peers.PlainAddr(from.AddrPort()))
			}
		}
		switch {
		case !inbound:
		case s.Carried != nil && t.cfg.CarryInAcks:
			from, _ := t.from.(*net.UDPAddr)
			t.node.Carried(peers.PlainAddr(from.AddrPort()), s.Carried)
		case s.SeqNo >= wire.OwnPings:
			if t.cfg.CarryInAcks { // the payload is the owner's, and says nothing about the sender
				s.Told, s.Foreign = true, false
			}
			t.Pings.Answered(s)
			from, ok := t.from.(*net.UDPAddr)
			t.byStranger = ok && !s.Told && t.AudienceOf(from.AddrPort()) == Strangers
		case t.Pings.Acked(s.SeqNo):
			t.cfg.Contact.Answered()
		}
	case wire.Nack:
		if inbound {
			t.Pings.Answered(s)
		}
	case wire.Ping:
		if from, ok := t.doctorAt(s, inbound); ok {
			t.byStranger = true // the engine's ack would use up transmissions of its gossip
			t.node.Checkup(from, s.SeqNo, *s.Checkup)
		} else if inbound {
			t.cfg.Contact.Pinged()
			if from, ok := t.from.(*net.UDPAddr); ok && s.SeqNo >= wire.OwnPings {
				t.node.PingedBy(peers.PlainAddr(from.AddrPort()))
			}
		} else {
			t.Pings.Sent(s.SeqNo)
			t.cfg.Contact.PingSent()
		}
	}
}

// doctorAt returns the sender of an inbound ping that carries a checkup.
func (t *Tap) doctorAt(s wire.Seen, inbound bool) (netip.AddrPort, bool) {
	if inbound && s.Checkup != nil {
		if from, ok := t.from.(*net.UDPAddr); ok {
			return peers.PlainAddr(from.AddrPort()), true
		}
	}
	return netip.AddrPort{}, false
}

func (t *Tap) seeAlive(s wire.Seen) {
	if s.Addr.Port() == 0 { // the engine reads it so
		s.Addr = netip.AddrPortFrom(s.Addr.Addr(), t.cfg.Port)
	}
	if !t.engineTakes(s) {
		return
	}
	book := t.cfg.PeerTable
	disputed := book.Disputed(s.Node, s.Incarnation)
	if disputed {
		t.node.Disputed(s.Node)
	}
	if !book.Alive(s.Node, s.Incarnation, s.Addr) {
		return
	}
	if !disputed {
		t.Suspects.Take(s.Node, peers.PlainAddr(s.Addr))
	}
	if !book.Accused(s.Node) { // it has refuted
		book.Doubt(s.Node, false)
	}
	if book.Untold(s.Node, s.Incarnation) && !t.node.Offer(membership.Refuted{Subject: s.Node, Incarnation: s.Incarnation}) {
		book.Retell(s.Node)
	}
}

// accusedBySender takes an accusation. Who accuses this node knows it, so a node of this package runs where the packet comes from. It may be held failed
// here, and shall hear of the refutation all the same.
func (t *Tap) accusedBySender(s wire.Seen, source membership.Source) {
	if source != membership.SourceInbound || s.Node != t.cfg.Name {
		return
	}
	if from, ok := t.from.(*net.UDPAddr); ok {
		t.Vouch(from.AddrPort())
	}
}
