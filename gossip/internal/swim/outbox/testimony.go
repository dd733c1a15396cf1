package outbox

import (
	"math"
	"math/rand/v2"
	"time"

	"heartbeat/gossip/internal/base/broadcast"
	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// newTestimonies returns the queue of testimonies that wait to be gossiped, one message for each subject: the
// newest, which has all that older ones had. So it is no longer than the table. It sends each message a little less often than the engine
// sends its own, for the last of them has all; but in a small cluster not so few times that a node may miss all.
func newTestimonies(retransmitMult int, nodes func() int) *broadcast.Queue {
	return broadcast.New(max(3*retransmitMult/4, 3), func() int { return max(nodes(), 99) }, math.MaxInt)
}

// encodeTestimony returns the message with the testimonies, the newest of them if not all fit into half a packet. Hearers get what room
// witnesses leave, which is an eighth of a packet at least: a quorum of witnesses must not lack one, and one hearer is enough.
func encodeTestimony(t membership.Testify, packetSize int) []byte {
	if t.AcceptedFrom != "" {
		t.Hearers = append([]string{t.AcceptedFrom}, t.Hearers...)
	}
	whole := min(packetSize-packet.MaxFrame, wire.MaxBroadcast) // what is larger would never be sent
	room := min(packetSize*5/8, whole-testimonyFrame-nameSize(t.Subject)-nameSize(t.Asker))
	forHearers, from := room/5, len(t.Witnesses)
	if len(t.Hearers) > 0 {
		forHearers = max(forHearers, nameSize(t.Hearers[0]))
	}
	for from > 0 && room-nameSize(t.Witnesses[from-1]) >= forHearers {
		from--
		room -= nameSize(t.Witnesses[from])
	}
	hearers := 0
	for hearers < len(t.Hearers) && room >= nameSize(t.Hearers[hearers]) {
		room -= nameSize(t.Hearers[hearers])
		hearers++
	}
	message := &wire.Testimony{Subject: t.Subject, Incarnation: t.Incarnation,
		Age: uint16(min(t.Age/ageUnit, math.MaxUint16)), Witnesses: t.Witnesses[from:], Hearers: t.Hearers[:hearers], Asker: t.Asker}
	message.Refused = bits(t.Refused[min(from, len(t.Refused)):])
	if t.AcceptedFrom != "" && hearers > 0 {
		message.Accepted = uint16(min(t.AcceptedAfter/acceptedUnit+1, math.MaxUint16))
	}
	if t.Before >= 0 {
		message.Before = uint16(min(t.Before/ageUnit+1, math.MaxUint16))
	}
	buf, err := wire.Encode(message)
	if err != nil {
		return nil // names in the core are short enough
	}
	return buf
}

// bits has a bit for each of up to 16, the lowest for the first.
func bits(set []bool) (b uint16) {
	for i, is := range set {
		if is {
			b |= 1 << i
		}
	}
	return b
}

// HearTestimony takes a message of testimonies. The core takes only those about members, by members, and relays what it takes.
func (o *Outbox) HearTestimony(msg *wire.Testimony) {
	f := membership.Findings{Subject: msg.Subject, Incarnation: msg.Incarnation, Witnesses: msg.Witnesses, Refused: make([]bool, len(msg.Witnesses)),
		Age: time.Duration(msg.Age) * ageUnit, Hearers: msg.Hearers, Before: time.Duration(int(msg.Before)-1) * ageUnit, Asker: msg.Asker}
	for i := range f.Refused {
		f.Refused[i] = msg.Refused>>i&1 != 0
	}
	if msg.Accepted > 0 && len(msg.Hearers) > 0 {
		f.AcceptedFrom, f.AcceptedAfter, f.Hearers = msg.Hearers[0], time.Duration(msg.Accepted-1)*acceptedUnit, msg.Hearers[1:]
	}
	o.node.Offer(membership.Testified{Findings: f})
	if len(msg.Witnesses) > 0 { // all accuse the subject, and who is told passes it on
		o.Remind(msg.Witnesses[rand.IntN(len(msg.Witnesses))], msg.Subject, msg.Incarnation)
	}
}

// testimonyFrame is what a testimony takes at most beside the names.
const testimonyFrame = 35

// nameSize is what a name takes at most in a testimony.
func nameSize(name string) int { return len(name) + 3 }

// ageUnit is what the age of an accusation is counted in on the wire.
const ageUnit = 10 * time.Millisecond

// acceptedUnit is the unit of wire.Testimony.Accepted, which must reach the longest verdict.stall.
const acceptedUnit = 100 * time.Millisecond
