package probe

import (
	"slices"
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// SWIM's indirect probe (ping-req) tells a dead member from a bad link to it. A node whose ping is unanswered asks a
// few other members, the relays, to ping the subject (rule 2):
//
//	node ──indirect ping──> relay ──ping──> subject
//	node <───ack or nack─── relay <──ack─── subject
//
// memberlist's handleIndirectPing is the relay's side. One forwarded ack ends the probe, and routes.go remembers that
// relay. A nack says that the relay got no answer either. It also shows that this node is not the one that is cut off,
// so a routine probe needs nacks before it accuses (routine.go).

// askRelays runs when a probe (probe.go) has waited long enough for a direct ack. routes.go chooses the relays.
func (p *probe) askRelays(count int) {
	for _, relay := range p.chooseRelays(p.subject.Name, count) {
		if !slices.Contains(p.asked, relay) {
			p.askRelay(relay)
		}
	}
}

func (p *probe) askRelay(relay string) {
	if p.sendVia(request{relay: relay}, p.subject) {
		p.asked = append(p.asked, relay)
	}
}

// sendVia asks a relay to ping the target. probe.take records the response.
func (p *probe) sendVia(r request, target membership.Target) bool {
	addr, held := p.cfg.PeerTable.AddressOf(r.relay)
	if !held {
		return false
	}
	message := wire.EncodeIndirectPing(p.expect(r), target.Name, target.Addr)
	if !p.routine {
		message = wire.WithoutNack(message)
	}
	return p.send(addr, message)
}

// smallCluster is the size up to which a node may have no more than one working relay.
const smallCluster = 16

// nacked reports whether the relays confirm the subject's silence. In a larger cluster most of them must, so that the
// smaller side of a partition does not accuse the whole of the other side.
func (p *probe) nacked() bool {
	return 2*p.nacks > len(p.asked) || p.nacks > 0 && p.cfg.PeerTable.Held() <= smallCluster
}

// nacksDue is when the last nack should have arrived. A relay sends it after its own probe timeout, and it takes that
// relay's round trip too. In a large cluster, most relays have not been measured yet, and count as far as the subject.
func (p *probe) nacksDue() (due time.Duration) {
	for _, relay := range p.asked {
		if _, measured := p.cfg.PeerTable.RTT(relay); !measured {
			relay = p.subject.Name
		}
		due = max(due, p.relaysAt+p.cfg.ProbeTimeout+p.atLeast(0, relay))
	}
	return due
}
