package wire

import "sync/atomic"

// The types by which Traffic counts. Below kindEnd they equal a Kind.
const (
	trafficTestimony = iota + int(kindEnd)
	trafficState
	trafficUnicast
	trafficFraming
	trafficTypes
)

var trafficNames = [trafficTypes]string{
	Ping: "ping", IndirectPing: "indirect_ping", Ack: "ack", Nack: "nack", Suspect: "suspect", Alive: "alive",
	Dead: "dead", User: "other", trafficTestimony: "testimony", trafficState: "state", trafficUnicast: "unicast",
	trafficFraming: "framing",
}

// Traffic counts the bytes of packets by message type. Labels, encryption, checksums and the headers of compound
// messages count as "framing", and the messages in a compressed packet share its size. The zero value is ready, and
// safe for concurrent use.
type Traffic struct{ bytes [trafficTypes]atomic.Uint64 }

// Bytes returns the counts by type.
func (t *Traffic) Bytes() map[string]uint64 {
	counts := make(map[string]uint64)
	for i, name := range trafficNames {
		if name != "" {
			counts[name] = t.bytes[i].Load()
		}
	}
	return counts
}

// Add counts a packet of that size that holds the one message.
func (t *Traffic) Add(message []byte, size int) {
	var sizes messageSizes
	sizes.add(message)
	t.add(&sizes, size)
}

// Count adds a packet to traffic, and not to the Peeker's own counters.
func (p *Peeker) Count(packet []byte, traffic *Traffic) {
	w := walk{p: p}
	w.raw = func(_ Seen, message []byte) { w.sizes.add(message) }
	w.packet(packet)
	w.release()
	traffic.add(&w.sizes, len(packet))
}

func (t *Traffic) add(sizes *messageSizes, packet int) {
	total := 0
	for _, size := range sizes {
		total += size
	}
	framing := packet
	for i, size := range sizes {
		if size > 0 {
			size = size * min(packet, total) / total
			t.bytes[i].Add(uint64(size))
			framing -= size
		}
	}
	t.bytes[trafficFraming].Add(uint64(framing))
}

// messageSizes are the bytes of one packet's messages, by type.
type messageSizes [trafficTypes]int

func (s *messageSizes) add(message []byte) {
	which := int(User)
	switch kind := Kind(message[0]); {
	case isRoll(message):
		which = trafficTestimony
	case kind != User && kind < kindEnd && trafficNames[kind] != "":
		which = int(kind)
	case kind != User || len(message) < 4 || !IsOurs(message[1:]):
	case message[3] == typeTestimony:
		which = trafficTestimony
	case message[3] == typeLetter:
		which = trafficUnicast
	case message[3] == typeBoards, message[3] == typeAskBoards, message[3] == typeBoardsSum:
		which = trafficState
	}
	s[which] += len(message)
}
