package wire

import "encoding/binary"

// Digest is the checksum of a node's view, sent in the payload of each ack. Equal digests mean that two nodes have the
// same live members (see membership.Digest).
type Digest struct {
	Sum  uint64
	Held uint32 // how many members the node holds; at most MaxHeld
}

// MaxHeld is how many members a Digest may claim.
const MaxHeld = 1 << 24

// The payload is the version, the sum (8 bytes, big endian) and the count as a varint. Every probe is answered by one, so it has
// a byte of its own for its version and no more. It is none that others use: the first byte of Serf's payload is 1.
const (
	digestVersion = 0xd1
	minDigest     = 1 + 8 + 1
)

// Encode returns the payload. Held must be in its bounds.
func (d Digest) Encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{digestVersion}, d.Sum)
	return binary.AppendUvarint(b, uint64(d.Held))
}

// DecodeDigest decodes the payload of an ack without allocating. It returns false if the payload is empty, malformed,
// or from another program or version.
func DecodeDigest(payload []byte) (Digest, bool) {
	if len(payload) < minDigest || payload[0] != digestVersion {
		return Digest{}, false
	}
	held, n := binary.Uvarint(payload[minDigest-1:])
	if n <= 0 || n != len(payload)-minDigest+1 || held > MaxHeld {
		return Digest{}, false
	}
	return Digest{Sum: binary.BigEndian.Uint64(payload[1:]), Held: uint32(held)}, true
}

// oursFrom is the first byte from which on payloads are ours, of whatever version.
const oursFrom = 0xd0

// readDigest reads the payload in the body of an ack: a digest, or something foreign, or neither.
func readDigest(body []byte) (d Digest, told, foreign bool) {
	c := cursor{b: body}
	for range c.mapLen() {
		if string(c.bytes()) == "Payload" {
			payload := c.bytes()
			d, told = DecodeDigest(payload)
			return d, told, len(payload) > 0 && payload[0] < oursFrom
		}
		c.skip()
		if c.err != nil {
			break
		}
	}
	return Digest{}, false, false
}
