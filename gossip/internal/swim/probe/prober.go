// Package probe is how a node finds out for itself whether a member answers: as a witness of an accusation (look.go), with much patience (patient.go), and when it is the
// member's turn to be probed (probe.go). It decides nothing: what was found is told to the core.
package probe

import (
	"context"
	"net"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/isolation"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/internal/swim/tap"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Node is what is done by way of the node. Once that is being closed none of it begins, and what is under way ends soon.
type Node interface {
	View() *membership.View
	// Others are the members that are up, alive or suspect, but for the node itself.
	Others() []membership.Member
	// Left says whether the node has left its cluster.
	Left() bool
	// MemberlistPing has the engine ping the member, which takes probe.timeout at most, and says why there was no answer.
	MemberlistPing(membership.Target) error
	// Health is the engine's score of the node's own health: 0 is best.
	Health() int
	// Send sends one of the engine's messages in a packet of its own.
	Send(to netip.AddrPort, message []byte) bool
	// Dial opens a stream to the address.
	Dial(addr netip.AddrPort, patience time.Duration) (net.Conn, error)
	// Tell tells the node's core.
	Tell(membership.Input)
	// Heard takes what came with the answer to a ping.
	Heard(m membership.Member, a peers.Answer)
	// Go runs f in a goroutine that Close awaits, with a context that ends when Close begins. GoProbe does so for what needs the engine until it ends.
	Go(f func(context.Context)) bool
	GoProbe(f func(context.Context)) bool
}

// Config is what an Prober goes by.
type Config struct {
	Name             string // of the node
	ProbeInterval    time.Duration
	ProbeTimeout     time.Duration
	Silence          time.Duration // verdict.silence
	IndirectProbes   int
	DisableTCPProbes bool
	Address          func() netip.AddrPort // where the others reach the node
	Loopback         func() netip.AddrPort // where it reaches itself
	Tap              *tap.Tap
	PeerTable        *peers.PeerTable
	Contact          *isolation.Contact
}

// Prober looks at members for one node. Its methods are safe for concurrent use.
type Prober struct {
	node Node
	cfg  Config
	// Refusals are addresses of members whose machines refuse packets, for AccuseAt.
	Refusals chan netip.AddrPort
}

// New returns the eye of a node.
func New(node Node, cfg Config) *Prober {
	return &Prober{node: node, cfg: cfg, Refusals: make(chan netip.AddrPort, maxRefusals)}
}

// Ask pings whoever has the addresses, all at the same time, and tells who answers within that time. The engine's own Ping would take news along, which are not for
// everybody, and use up how often they are sent.
func (e *Prober) Ask(ctx context.Context, addrs []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	e.ask(ctx, addrs, func(seqNo uint32) []byte { return wire.EncodePing(seqNo, e.cfg.Name) }, within, tell)
}

// AskForPings asks the members there to ping this node at its address, and tells who did.
func (e *Prober) AskForPings(ctx context.Context, members []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	e.ask(ctx, members, func(seqNo uint32) []byte { return wire.EncodeIndirectPing(seqNo, e.cfg.Name, e.cfg.Address()) }, within, tell)
}

func (e *Prober) ask(ctx context.Context, addrs []netip.AddrPort, question func(seqNo uint32) []byte, within time.Duration, tell func(peers.Answer)) {
	first, answers := e.cfg.Tap.Pings.BeginQuestions(len(addrs))
	defer e.cfg.Tap.Pings.EndQuestions(first, len(addrs))
	for i, addr := range addrs {
		e.node.Send(addr, question(wire.OwnPings|(first+uint32(i))))
	}
	timer := time.NewTimer(within)
	defer timer.Stop()
	for range addrs {
		select {
		case a := <-answers:
			tell(a)
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// patientTries is how many pings a member gets that may take its time to answer, should some be lost.
const patientTries = 3

// Answers says whether the member answers one of a few pings of the engine's, however late, within patience. It says so as well when nobody can tell.
func (e *Prober) Answers(ctx context.Context, m membership.Member, patience time.Duration) bool {
	began := time.Now()
	w := e.cfg.Tap.Pings.Watch(m.Name, 1, e.cfg.ProbeTimeout)
	defer e.cfg.Tap.Pings.Forget(w)
	for range patientTries {
		if e.node.MemberlistPing(membership.Target{Name: m.Name, Addr: m.Addr}) == nil || ctx.Err() != nil {
			return true
		}
		if time.Since(began) >= patience {
			break
		}
	}
	wait.Unless(ctx, w.Enough, patience-time.Since(began))
	select {
	case <-w.Enough:
		return true
	default:
	}
	return time.Since(began) > patience+e.cfg.ProbeInterval // this process stood still, and its answers may wait to be read
}
