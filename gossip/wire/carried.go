package wire

import (
	"bytes"
	"encoding/binary"
	"net/netip"
)

const (
	// carriedKey is a field that memberlist's ack does not have, and that its decoder skips.
	carriedKey = "hb"
	// CarriedRoll begins a carried message whose rest is a page of a roll.
	CarriedRoll = 'r'
	// CarriedOverhead is the most that EncodeCarried adds to each message.
	CarriedOverhead = 2 + len("\x02\x82\xa2"+carriedKey) + 3 + len("\xa5SeqNo\x00")
)

// EncodeCarried is EncodeUsers for a cluster whose user messages belong to another program. Each message travels in an
// ack with sequence number 0, for which no memberlist waits. [Seen.Carried] has it at the receiver.
func EncodeCarried(messages [][]byte) []byte {
	framed := make([][]byte, min(len(messages), maxCompound))
	for i := range framed {
		ack := appendRaw(appendRaw([]byte{byte(Ack), 0x82}, carriedKey), string(messages[i]))
		framed[i] = append(appendRaw(ack, "SeqNo"), 0)
	}
	return compoundOf(framed)
}

// isRoll reports whether a message is an ack that carries a page of a roll.
func isRoll(message []byte) bool {
	rest, carried := bytes.CutPrefix(message, []byte("\x02\x82\xa2"+carriedKey))
	if !carried || len(rest) < 4 {
		return false
	}
	if rest[0] == mpStr16 {
		return rest[3] == CarriedRoll
	}
	return rest[1] == CarriedRoll
}

// WithReplyAddress returns a result of EncodePing, EncodePingTo or EncodeIndirectPing that asks for the answer at the
// sender's advertised address, as memberlist's own pings do. It returns any other message as it is.
func WithReplyAddress(message []byte, name string, addr netip.AddrPort) []byte {
	kind := Kind(message[0])
	if kind != Ping && kind != IndirectPing {
		return message
	}
	b := append(make([]byte, 0, len(message)+len(name)+64), message...)
	if b[1] += 2; kind == IndirectPing { // b[1] counts the fields
		b[1]++
		b = appendRaw(appendRaw(b, "SourceNode"), name)
	}
	b = appendRaw(appendRaw(b, "SourceAddr"), string(addr.Addr().AsSlice()))
	return binary.BigEndian.AppendUint16(append(appendRaw(b, "SourcePort"), mpUint16), addr.Port())
}
