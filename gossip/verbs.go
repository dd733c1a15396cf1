package gossip

import (
	"context"
	"net"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/seeds"
	"heartbeat/gossip/internal/swim/digest"
	"heartbeat/gossip/internal/swim/heal"
	"heartbeat/gossip/internal/swim/isolation"
	"heartbeat/gossip/internal/swim/outbox"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/internal/swim/probe"
	"heartbeat/gossip/internal/swim/ring"
	"heartbeat/gossip/internal/swim/tap"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// verbs are what the packages below internal/swim, which know neither a Node nor its engine, do by way of both. None of it begins once Close has, and what is under
// way then ends soon.
type verbs struct{ n *Node }

var (
	_ digest.Node    = verbs{}
	_ heal.Node      = verbs{}
	_ probe.Node     = verbs{}
	_ outbox.Node    = verbs{}
	_ isolation.Node = verbs{}
	_ ring.Node      = verbs{}
	_ tap.Node       = verbs{}
)

// Who is there.

func (v verbs) View() *membership.View      { return v.n.View() }
func (v verbs) Others() []membership.Member { return v.n.heldOthers() }
func (v verbs) Held() int                   { return v.n.book.Held() }
func (v verbs) Holds(name string) bool      { return v.n.book.Holds(name) }
func (v verbs) Known() int                  { return v.n.book.Size() }
func (v verbs) Left() bool                  { return v.n.left.Load() }

func (v verbs) PlainAt(addr netip.AddrPort) bool     { return v.n.book.PlainAt(addr) }
func (v verbs) Plain(addr netip.AddrPort) bool       { return v.n.tap.AudienceOf(addr) == tap.PlainMembers }
func (v verbs) Understands(addr netip.AddrPort) bool { return v.n.tap.AudienceOf(addr) == tap.Agents }
func (v verbs) Vouch(addr netip.AddrPort)            { v.n.tap.Vouch(addr) }

func (v verbs) Address() netip.AddrPort           { return v.n.address() }
func (v verbs) IsSelf() func(netip.AddrPort) bool { return v.n.selfCheck() }
func (v verbs) Allowed(ip netip.Addr) bool        { return v.n.allowed(ip) }

// heldOthers are the members that the engine counts in, but for this node.
func (n *Node) heldOthers() []membership.Member {
	view := n.View()
	others := make([]membership.Member, 0, view.Count(membership.Alive)+view.Count(membership.Suspect))
	for m := range view.All() {
		if !m.Local && (m.State == membership.Alive || m.State == membership.Suspect) {
			others = append(others, m)
		}
	}
	return others
}

// What runs beside the caller.

func (v verbs) Go(f func(context.Context)) bool   { return v.n.goOn(f) }
func (v verbs) Look(f func(context.Context)) bool { return v.n.tryLook(f) }

// What the node's core is told, and its watchers.

func (v verbs) Tell(in membership.Input)       { v.n.inbox.Put(in) }
func (v verbs) Offer(in membership.Input) bool { return v.n.inbox.Offer(in) }
func (v verbs) Spread(id uint64, message []byte, says membership.Input) {
	v.n.outbox.Spread(id, message, says)
}

// What rooms tell each other.

func (v verbs) Disputed(name string)       { v.n.healer.Disputed(name) }
func (v verbs) Refused(at netip.AddrPort)  { v.n.probes.HearRefusal(at) }
func (v verbs) PingedBy(at netip.AddrPort) { v.n.ring.Load().Pinged(at) }
func (v verbs) Redirect(send func(membership.Target)) {
	v.n.outbox.Redirect(send)
}
func (v verbs) Heard(m membership.Member, a peers.Answer) {
	v.n.digests.Hear(m.Name, m.Addr, a.Digest, a.Who == peers.Agent)
}
func (v verbs) Remind(accuser, subject string, incarnation uint32) {
	v.n.outbox.Remind(accuser, subject, incarnation)
}
func (v verbs) Metered(conn net.Conn, addr string) net.Conn { return v.n.digests.Metered(conn, addr) }

// How this node is.

func (v verbs) Health() int       { return v.n.engine.GetHealthScore() }
func (v verbs) HearsOthers() bool { return v.n.hearsOthers() }

// maxHearerHealth is the score of its own health up to which a node says what it hears.
const maxHearerHealth = 2

// hearsOthers says whether this node may say what it hears. One that reads late itself may get what was sent before a
// crash. One probe that fails through somebody else's fault costs a unit of health, and is no reason to be silent.
func (n *Node) hearsOthers() bool {
	return n.running.Load() && n.engine.GetHealthScore() <= maxHearerHealth
}

// Pings and questions.

func (v verbs) Ping(t membership.Target) error {
	_, err := v.n.engine.Ping(t.Name, net.UDPAddrFromAddrPort(t.Addr))
	return err
}

// Answers pings as the engine does, by which the member knows that it is meant.
func (v verbs) Answers(m membership.Member, patience time.Duration) bool {
	answers := true
	v.n.lookHere(func() { answers = v.n.probes.Answers(v.n.ctx, m, patience) })
	return answers
}

// Probe says so as well while this node is slow: all answers are late to it, and to probe on would only add to what it has to read.
func (v verbs) Probe(m membership.Member) bool {
	return v.n.probes.Probe(v.n.ctx, m) || !v.n.hearsOthers()
}

func (v verbs) AskForPings(members []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	v.n.probes.AskForPings(v.n.ctx, members, within, tell)
}

func (v verbs) Ask(addrs []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	v.n.probes.Ask(v.n.ctx, addrs, within, tell)
}

// Packets and streams.

func (v verbs) Send(to netip.AddrPort, message []byte) bool {
	return v.n.ctx.Err() == nil && v.n.tap.Send(to, message)
}

func (v verbs) SendAsEngine(to membership.Target, message []byte) bool {
	return v.n.tap.SendAsEngine(to, message)
}

func (v verbs) Accuse(name string, addr netip.AddrPort, incarnation uint32) {
	v.Send(addr, wire.EncodeSuspect(name, v.n.cfg.Name, incarnation))
}

func (v verbs) Dial(addr netip.AddrPort, patience time.Duration) (net.Conn, error) {
	if v.n.ctx.Err() != nil {
		return nil, ErrClosed
	}
	return v.n.transport.DialTimeout(addr.String(), patience)
}

func (v verbs) Exchange(addr netip.AddrPort) error {
	defer v.n.drain()
	return v.n.exchange(addr.String())
}

// exchange exchanges state with whoever has that address.
func (n *Node) exchange(addr string) error {
	if err := n.begin(); err != nil {
		return err
	}
	defer n.ops.Done()
	if _, err := n.engine.Join([]string{addr}); err != nil {
		return joinError(err)
	}
	return nil
}

// Seeds.

func (v verbs) Literal(seed string) (netip.AddrPort, bool) {
	s, err := seeds.Parse(seed, v.n.defaultPort())
	if err != nil {
		return netip.AddrPort{}, false
	}
	return s.Literal()
}

func (v verbs) Resolve(ctx context.Context, seed string) ([]netip.AddrPort, error) {
	return v.n.resolve(ctx, seed, v.n.defaultPort())
}
