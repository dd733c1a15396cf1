package wire

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// Cut removes the messages for which keep returns false from a packet. It returns the rest, wrapped with key as by
// [Wrap], or nil if nothing remains, and the contents of the removed user messages. It fails unless it can read the
// whole packet. It is meant for outbound packets, and does not update Stats.
func (p *Peeker) Cut(packet, key []byte, keep func(Seen) bool) (rest []byte, users [][]byte, err error) {
	var kept [][]byte
	w := walk{p: p, raw: func(s Seen, message []byte) {
		switch {
		case keep(s):
			kept = append(kept, bytes.Clone(message))
		case s.Kind == User:
			users = append(users, bytes.Clone(message[1:]))
		}
	}}
	w.packet(packet)
	w.release()
	switch {
	case w.err != nil:
		return nil, nil, fmt.Errorf("cut a packet of %d bytes: %w", len(packet), w.err)
	case len(kept) == 0:
		return nil, users, nil
	case len(kept) > maxCompound:
		return nil, nil, fmt.Errorf("cut a packet of %d bytes: %d messages are left, more than %d", len(packet), len(kept), maxCompound)
	}
	rest, err = Wrap(compoundOf(kept), string(p.label), key)
	return rest, users, err
}

// EncodeCompound returns the first 255 of one or more memberlist messages as a single one.
func EncodeCompound(messages [][]byte) []byte {
	return compoundOf(messages[:min(len(messages), maxCompound)])
}

// compoundOf returns the engine's compound message of 1 to 255 messages; a single one is not wrapped. None may have more than 65535 bytes.
func compoundOf(messages [][]byte) []byte {
	if len(messages) == 1 {
		return messages[0]
	}
	out := []byte{typeCompound, byte(len(messages))}
	for _, m := range messages {
		out = binary.BigEndian.AppendUint16(out, uint16(len(m)))
	}
	for _, m := range messages {
		out = append(out, m...)
	}
	return out
}
