package membership

import "encoding/binary"

// removalBytes is the size of an encoded Removal: its fields in their order, big-endian.
const removalBytes = 9

// EncodeRemovals returns the form of a list in messages and checkpoints.
func EncodeRemovals(list []Removal) (b []byte) {
	for _, e := range list {
		b = binary.BigEndian.AppendUint32(b, e.Member)
		b = binary.BigEndian.AppendUint32(b, e.Epoch)
		b = append(b, byte(e.Step))
	}
	return b
}

// DecodeRemovals returns the first MaxRemovals complete entries. The core ignores those with an unknown step.
func DecodeRemovals(b []byte) (list []Removal) {
	for ; len(b) >= removalBytes && len(list) < MaxRemovals; b = b[removalBytes:] {
		list = append(list, Removal{binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:]), RemovalStep(b[8])})
	}
	return list
}
