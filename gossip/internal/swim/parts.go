package swim

import (
	"context"
	"net"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// The parts reach each other through the methods below, which the parts' interfaces document.

// Tell queues an input for the core. Offer drops it if the inbox is full, and reports whether there was room.
func (d *Detector) Tell(in membership.Input)       { d.inbox.Put(in) }
func (d *Detector) Offer(in membership.Input) bool { return d.inbox.Offer(in) }

func (d *Detector) Vouch(addr netip.AddrPort)                   { d.tap.Vouch(addr) }
func (d *Detector) Disputed(name string)                        { d.healer.Disputed(name) }
func (d *Detector) RefusedAt(addr netip.AddrPort)               { d.prober.HearRefusal(addr) }
func (d *Detector) PingedBy(addr netip.AddrPort)                { d.ring.Load().Pinged(addr) }
func (d *Detector) Redirect(send func(membership.Target))       { d.outbox.Redirect(send) }
func (d *Detector) Metered(conn net.Conn, addr string) net.Conn { return d.digests.Metered(conn, addr) }

func (d *Detector) ConnectionClosed(name string) bool         { return d.ring.Load().JustClosed(name) }
func (d *Detector) Pinging(m membership.Target, seqNo uint32) { d.prober.Assist(m, seqNo) }
func (d *Detector) TakeOver(m membership.Target)              { d.prober.ProbePatiently(m) }
func (d *Detector) Relayed(m membership.Target, relay string) { d.prober.AnsweredVia(m, relay) }

func (d *Detector) AnsweredByTCP(member string) { d.prober.AnsweredByTCP(member) }
func (d *Detector) NeedsTCP(member string) bool { return d.prober.NeedsTCP(member) }

func (d *Detector) Correct(to netip.AddrPort, member string, inc uint32, age time.Duration) {
	d.outbox.Correct(to, member, inc, age)
}

func (d *Detector) Remind(accuser, subject string, inc uint32) {
	d.outbox.Remind(accuser, subject, inc)
}

func (d *Detector) Heard(m membership.Target, a peers.Answer) {
	d.digests.Hear(m.Name, m.Addr, a.Digest, a.Who == peers.Agent)
}

func (d *Detector) Probed(member string, rtt time.Duration, answered bool) {
	d.noteSlowness()
	if answered {
		d.prober.AnsweredDirectly(member)
		d.contact.AnsweredBy(member)
	}
	if rtt > d.cfg.ProbeTimeout { // memberlist reports only timely answers
		d.table.Answered(member, rtt)
	}
	if d.hooks.OnProbe != nil {
		d.hooks.OnProbe(member, rtt, answered)
	}
}

func (d *Detector) Checkup(from netip.AddrPort, seqNo uint32, request wire.Checkup) {
	if d.hooks.OnCheckup != nil && d.running.Load() {
		d.hooks.OnCheckup(from, seqNo, request)
	}
}

func (d *Detector) Answers(m membership.Member, timeout time.Duration) bool {
	return d.prober.Answers(d.ctx, m, timeout)
}

func (d *Detector) AnswersPing(m membership.Member, timeout time.Duration) bool {
	return d.prober.AnswersPing(d.ctx, m, timeout)
}

func (d *Detector) Probe(m membership.Member) bool { return d.prober.Probe(d.ctx, m) }

func (d *Detector) AskForPings(members []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	d.prober.AskForPings(d.ctx, members, d.Address(), within, tell)
}

func (d *Detector) Ask(addrs []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	if d.cfg.VerifyNames {
		targets := d.lastAt(addrs...)
		d.prober.AskByName(d.ctx, targets, within, func(a peers.Answer) {
			if d.hooks.Excluded == nil || !d.hooks.Excluded(targets[a.To].Name) {
				tell(a)
			}
		})
		return
	}
	d.prober.Ask(d.ctx, addrs, within, tell)
}

func (d *Detector) SendAsEngine(to membership.Target, message []byte) bool {
	return d.tap.SendAsEngine(to, message)
}

func (d *Detector) Accuse(name string, addr netip.AddrPort, incarnation uint32) {
	if d.ctx.Err() == nil {
		d.tap.SendTo(membership.Target{Name: name, Addr: addr}, wire.EncodeSuspect(name, d.cfg.Name, incarnation))
	}
}

func (d *Detector) IsSelf() func(netip.AddrPort) bool {
	if d.hooks.Seeds == nil {
		return func(addr netip.AddrPort) bool { return addr == d.Address() }
	}
	return d.hooks.Seeds.IsSelf()
}

func (d *Detector) Literal(seed string) (netip.AddrPort, bool) { return d.hooks.Seeds.Literal(seed) }

func (d *Detector) Resolve(ctx context.Context, seed string) ([]netip.AddrPort, error) {
	return d.hooks.Seeds.Resolve(ctx, seed)
}
