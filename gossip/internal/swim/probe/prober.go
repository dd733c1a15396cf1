// Package probe is how a node finds out for itself whether a member answers: as a witness of an accusation (look.go), with much patience (patient.go), and when it is the
// member's turn to be probed (probe.go). It decides nothing: what was found is told to the core.
package probe

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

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
	Refusals  chan netip.AddrPort
	verifying sync.Map // by name, the members whose refusal is being verified
}

// New returns the eye of a node.
func New(node Node, cfg Config) *Prober {
	return &Prober{node: node, cfg: cfg, Refusals: make(chan netip.AddrPort, maxRefusals)}
}

// Ask pings whoever has the addresses, all at the same time, and tells who answers within that time. The engine's own Ping would take news along, which are not for
// everybody, and use up how often they are sent.
func (e *Prober) Ask(ctx context.Context, addrs []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	e.ask(ctx, addrs, func(_ int, seqNo uint32) []byte { return wire.EncodePing(seqNo, e.cfg.Name) }, within, tell)
}

// AskByName is Ask with pings that only the named members answer.
func (e *Prober) AskByName(ctx context.Context, members []membership.Target, within time.Duration, tell func(peers.Answer)) {
	addrs := make([]netip.AddrPort, len(members))
	for i, m := range members {
		addrs[i] = m.Addr
	}
	ping := func(i int, seqNo uint32) []byte { return wire.EncodePingTo(seqNo, members[i].Name, e.cfg.Name) }
	e.ask(ctx, addrs, ping, within, func(a peers.Answer) {
		if members[a.To].Name != "" { // anybody answers a ping without a name
			tell(a)
		}
	})
}

// AskForPings asks the members there to ping this node at its address, and tells who did.
func (e *Prober) AskForPings(ctx context.Context, members []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	e.ask(ctx, members, func(_ int, seqNo uint32) []byte { return wire.EncodeIndirectPing(seqNo, e.cfg.Name, e.cfg.Address()) }, within, tell)
}

func (e *Prober) ask(ctx context.Context, addrs []netip.AddrPort, question func(i int, seqNo uint32) []byte, within time.Duration, tell func(peers.Answer)) {
	first, answers := e.cfg.Tap.Pings.BeginQuestions(len(addrs))
	defer e.cfg.Tap.Pings.EndQuestions(first, len(addrs))
	for i, addr := range addrs {
		e.node.Send(addr, question(i, wire.OwnPings|(first+uint32(i))))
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

// Answers reports whether the member answers one of a few pings or a TCP ping within patience. It also returns true if
// this process was paused meanwhile, because the answers may be waiting in its socket.
func (e *Prober) Answers(ctx context.Context, m membership.Member, patience time.Duration) bool {
	began, t := time.Now(), membership.Target{Name: m.Name, Addr: m.Addr}
	answered, over := make(chan bool, patientTries+1), make(chan struct{})
	defer close(over)
	for i := range time.Duration(patientTries) {
		if delay := i * e.cfg.ProbeTimeout; delay < patience {
			e.pingBare(delay, t, answered, over)
		}
	}
	e.pingTCP(e.cfg.ProbeTimeout/4, t, answered, over)
	timeout := time.NewTimer(patience)
	defer timeout.Stop()
	select {
	case <-answered:
	case <-ctx.Done():
	case <-timeout.C:
		return len(answered) > 0 || time.Since(began) > patience+e.cfg.ProbeInterval
	}
	return true
}
