package wire

import (
	"encoding/binary"
	"net/netip"
	"time"
)

// Checkup is a request of `heartbeat doctor`, or the response to one. It is an extra field of a ping and of its ack, so
// plain memberlist ignores it and sends a plain ack.
type Checkup struct {
	// Size is the length of the field, with padding. A response is as long as its request: that tests the MTU in both
	// directions, and makes the exchange useless for amplification.
	Size int
	// In a request, Name asks for a TCP ping of that node at Addr. In a response, Addr is the source of the request.
	Name string
	Addr netip.AddrPort
	TCP  Callback  // responses only
	Time time.Time // responses only: the responder's wall clock
}

// Callback is the outcome of the TCP ping that a Checkup asked for.
type Callback uint8

// The outcomes. Their numbers are part of the protocol.
const (
	CallbackNone Callback = iota
	CallbackAnswered
	CallbackFailed
	CallbackForbidden // the responder does not connect to such an address
)

// The field is: outcome (1 byte), Unix time in nanoseconds (8), IP (16), port (2), name length (1), name, padding.
const (
	checkupKey   = "Checkup"
	checkupFixed = 28
)

// Encode returns a Ping or an Ack that carries c. The name must have at most 255 bytes, and Size must be under 65536.
func (c Checkup) Encode(kind Kind, seqNo uint32) []byte {
	field := make([]byte, max(c.Size, checkupFixed+len(c.Name)))
	field[0] = byte(c.TCP)
	binary.BigEndian.PutUint64(field[1:], uint64(c.Time.UnixNano()))
	*(*[16]byte)(field[9:]) = c.Addr.Addr().As16()
	binary.BigEndian.PutUint16(field[25:], c.Addr.Port())
	field[27] = byte(copy(field[checkupFixed:], c.Name))
	// Before the sequence number, where readSeqNo stops.
	b := append(appendRaw([]byte{byte(kind), 0x82}, checkupKey), mpStr16)
	b = append(binary.BigEndian.AppendUint16(b, uint16(len(field))), field...)
	return binary.BigEndian.AppendUint32(append(appendRaw(b, "SeqNo"), mpUint32), seqNo)
}

// readCheckup returns nil for a malformed field.
func readCheckup(field []byte) *Checkup {
	if len(field) < checkupFixed || len(field) < checkupFixed+int(field[27]) {
		return nil
	}
	return &Checkup{
		Size: len(field), TCP: Callback(field[0]), Time: time.Unix(0, int64(binary.BigEndian.Uint64(field[1:]))),
		Addr: netip.AddrPortFrom(netip.AddrFrom16([16]byte(field[9:])).Unmap(), binary.BigEndian.Uint16(field[25:])),
		Name: string(field[checkupFixed:][:field[27]]),
	}
}

// EncodePingFrom returns a ping whose ack goes to replyTo instead of the sender.
func EncodePingFrom(seqNo uint32, replyTo netip.AddrPort) []byte {
	b := binary.BigEndian.AppendUint32(append(appendRaw([]byte{byte(Ping), 0x83}, "SeqNo"), mpUint32), seqNo)
	b = appendRaw(appendRaw(b, "SourceAddr"), string(replyTo.Addr().AsSlice()))
	return binary.BigEndian.AppendUint16(append(appendRaw(b, "SourcePort"), mpUint16), replyTo.Port())
}
