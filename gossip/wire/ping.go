package wire

import (
	"encoding/binary"
	"net/netip"
)

// OwnPings is the first sequence number of heartbeat's own pings. memberlist numbers its pings from 1.
const OwnPings = 1 << 31

// EncodePing returns a memberlist ping that any node at the destination answers. The ack for seqNo goes to the packet's
// source address. name is the sender's, at most MaxName bytes.
func EncodePing(seqNo uint32, name string) []byte { return EncodePingTo(seqNo, "", name) }

// EncodePingTo is like EncodePing, but only the named node answers. node has at most MaxName bytes.
func EncodePingTo(seqNo uint32, node, name string) []byte {
	b := append(make([]byte, 0, 48+len(node)+len(name)), byte(Ping), 0x83)
	b = binary.BigEndian.AppendUint32(append(appendRaw(b, "SeqNo"), mpUint32), seqNo)
	b = appendRaw(appendRaw(b, "Node"), node)
	return appendRaw(appendRaw(b, "SourceNode"), name)
}

// EncodeIndirectPing returns a memberlist request to ping the named node at addr. The response goes to the request's
// source address: an ack for seqNo if the node answers, and otherwise a nack. name has at most MaxName bytes.
func EncodeIndirectPing(seqNo uint32, name string, addr netip.AddrPort) []byte {
	b := append(make([]byte, 0, 80+len(name)), byte(IndirectPing), 0x85)
	b = binary.BigEndian.AppendUint32(append(appendRaw(b, "SeqNo"), mpUint32), seqNo)
	b = appendRaw(appendRaw(b, "Target"), string(addr.Addr().AsSlice()))
	b = binary.BigEndian.AppendUint16(append(appendRaw(b, "Port"), mpUint16), addr.Port())
	b = appendRaw(appendRaw(b, "Node"), name)
	return append(appendRaw(b, "Nack"), mpTrue)
}

// WithoutNack changes a result of EncodeIndirectPing, so that the relay responds only if it gets an answer.
func WithoutNack(request []byte) []byte {
	request[len(request)-1] = mpFalse
	return request
}

// appendRaw appends what the old specification of msgpack, which the engine speaks, calls raw, and the new one a string.
func appendRaw(b []byte, s string) []byte {
	if len(s) < 32 {
		return append(append(b, 0xa0|byte(len(s))), s...)
	}
	return append(binary.BigEndian.AppendUint16(append(b, mpStr16), uint16(len(s))), s...)
}
