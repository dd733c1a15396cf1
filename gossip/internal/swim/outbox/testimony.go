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

// newTestimonies returns the gossip queue for testimonies. It keeps only the newest message per subject, which includes
// all older ones, so the member table bounds it. Messages get slightly fewer transmissions than memberlist's own,
// because each supersedes the last, but enough that a node in a small cluster does not miss them all.
func newTestimonies(retransmitMult int, nodes func() int) *broadcast.Queue {
	return broadcast.New(max(3*retransmitMult/4, 3), func() int { return max(nodes(), 99) }, math.MaxInt)
}

// encodeTestimony encodes the testimonies, keeping the newest if they exceed about half a packet. Hearers get the
// remaining room, at least an eighth of a packet: a quorum needs every witness, but one hearer is enough.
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

// HearTestimony passes a testimony message to the core, which accepts and relays only those by and about members.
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
	if len(msg.Witnesses) > 0 { // all witnesses accuse the subject, and the one that is reminded gossips the leave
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
