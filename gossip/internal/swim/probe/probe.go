package probe

import (
	"context"
	"net"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// memberlist chooses its own probe targets. This file probes a member that the node chooses, with the same direct,
// indirect and TCP pings and the same timeouts.

// Inquiry is a probe under way.
type Inquiry struct {
	probes  *Prober
	member  membership.Member
	began   time.Time
	wait    time.Duration       // for the direct ack, before indirect probes
	first   uint32              // the number of the direct ping; the indirect ones follow it
	answers <-chan peers.Answer // to them
}

// Probe pings the member and reports whether it answered within probe.timeout, or longer if its round trips are. It
// returns early if the member's host refuses the ping. After a timeout, Insist continues in the background.
func (e *Prober) Probe(ctx context.Context, m membership.Member) (answered bool) {
	q := e.Inquire(m)
	timer := time.NewTimer(e.cfg.ProbeTimeout / heedRefusals) // first for a refusal, then for the end
	defer timer.Stop()
	for heeded := false; ; heeded = true {
		select {
		case a := <-q.answers:
			q.take(a)
			q.end()
			return true
		case <-timer.C:
			if heeded {
				if !e.node.Go(q.Insist) {
					q.end()
				}
				return false
			}
			if e.cfg.Tap.RefusedBy(m.Addr, q.began) { // the refusal itself leads to an accusation
				q.end()
				return false
			}
			timer.Reset(q.wait - e.cfg.ProbeTimeout/heedRefusals)
		case <-ctx.Done():
			q.end()
			return true
		}
	}
}

// Inquire sends a direct ping. The caller must finish the Inquiry with end, or continue it with Insist. An ack also
// proves that this node is not cut off. A missing ack is not evidence of that; memberlist's next probe tests it.
func (e *Prober) Inquire(m membership.Member) Inquiry {
	q := Inquiry{probes: e, member: m, began: time.Now(), wait: e.timeout(m.Name)}
	q.first, q.answers = e.cfg.Tap.Pings.BeginQuestions(1 + e.cfg.IndirectProbes)
	e.cfg.Tap.TimePing(wire.OwnPings|q.first, m.Name, m.Addr)
	e.node.Send(m.Addr, wire.EncodePingTo(wire.OwnPings|q.first, m.Name, e.cfg.Name))
	return q
}

func (q Inquiry) end() { q.probes.cfg.Tap.Pings.EndQuestions(q.first, 1+q.probes.cfg.IndirectProbes) }

// take records a response, and reports whether it is an ack.
func (q Inquiry) take(a peers.Answer) bool {
	if a.Who == peers.Nobody {
		return false
	}
	q.probes.cfg.Contact.Answered()
	if a.To == 0 {
		q.probes.cfg.PeerTable.Answered(q.member.Name, time.Since(q.began))
		q.probes.node.Heard(q.member, a)
	}
	return true
}

// Insist probes the member indirectly and by TCP, and accuses it if neither brings an ack. It also requires a nack from
// a relay. Without one this node may be cut off, which memberlist's own probes handle.
func (q Inquiry) Insist(ctx context.Context) {
	defer q.end()
	e := q.probes
	others := slices.DeleteFunc(e.node.Others(), func(m membership.Member) bool { return m.State != membership.Alive || m.Name == q.member.Name })
	for i, m := range random.Some(others, e.cfg.IndirectProbes) {
		e.node.Send(m.Addr, wire.EncodeIndirectPing(wire.OwnPings|(q.first+1+uint32(i)), q.member.Name, q.member.Addr))
	}
	// Wait as long as memberlist would, which is longer on an unhealthy node.
	patience := max(e.cfg.ProbeInterval, q.wait+e.cfg.ProbeTimeout*3/2) * time.Duration(1+e.node.Health())
	end := time.NewTimer(time.Until(q.began.Add(patience)))
	defer end.Stop()
	stream := make(chan struct{}, 1)
	if !e.cfg.DisableTCPProbes {
		e.node.Go(func(ctx context.Context) {
			grace := e.cfg.Tap.Grace(q.member.Name)
			dial := func(timeout time.Duration) (net.Conn, error) { return e.node.Dial(q.member.Addr, timeout) }
			conn, err := e.cfg.Tap.DialProbe(dial, grace, time.Until(q.began.Add(patience)))
			if err != nil {
				return
			}
			until := q.began.Add(patience + grace)
			end.Reset(time.Until(until))
			if e.pingStream(ctx, conn, q.member.Name, until) == nil {
				stream <- struct{}{}
			} else if grace > 0 { // a closed connection earns no grace
				end.Reset(time.Until(q.began.Add(patience)))
			}
		})
	}
	for silentToo := len(others) < 2; ; { // of two or three nodes, this may be the only survivor
		select {
		case a := <-q.answers:
			if q.take(a) {
				return
			}
			silentToo = true
		case <-stream:
			e.cfg.Contact.Answered()
			return
		case <-end.C:
			if m, ok := e.node.View().Member(q.member.Name); silentToo && ok && m.State == membership.Alive && m.Incarnation == q.member.Incarnation {
				e.accuse(m)
			}
			return
		case <-ctx.Done():
			return
		}
	}
}
