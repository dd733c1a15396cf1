package wire

import "encoding/binary"

// EncodeAck returns a memberlist ack for the probe seqNo, without a payload. A closing node completes its outstanding
// probes by injecting their acks: Peek supplies the numbers, and Wrap makes the packets.
func EncodeAck(seqNo uint32) []byte {
	ack := []byte{byte(Ack), 0x82, 0xa5, 'S', 'e', 'q', 'N', 'o', mpUint32}
	ack = binary.BigEndian.AppendUint32(ack, seqNo)
	return append(ack, 0xa7, 'P', 'a', 'y', 'l', 'o', 'a', 'd', mpNil)
}

// EncodeAckWith is EncodeAck with a payload of less than 64 KiB.
func EncodeAckWith(seqNo uint32, payload string) []byte {
	ack := EncodeAck(seqNo)
	return appendRaw(ack[:len(ack)-1], payload)
}

// maxCompound is how many messages a compound message holds: one byte counts them.
const maxCompound = 255

// EncodeUsers returns a memberlist compound message with up to the first 255 messages as user messages. A single
// message is not wrapped. Each may have at most 65534 bytes.
func EncodeUsers(messages [][]byte) []byte {
	framed := make([][]byte, min(len(messages), maxCompound))
	for i := range framed {
		framed[i] = append([]byte{byte(User)}, messages[i]...)
	}
	return compoundOf(framed)
}
