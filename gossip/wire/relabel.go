package wire

import "bytes"

// Relabel returns a packet of the cluster named from as one of the cluster named to. The label is authenticated, so a
// packet that one of the keys opens is encrypted again, with the first. Any other keeps its content, and is left to the
// receiver's policy on plain text. ok is false if the packet does not have the label from.
func Relabel(packet []byte, from, to string, keys [][]byte) (_ []byte, ok bool) {
	body, ok := cutLabel(packet, from)
	if !ok {
		return nil, false
	}
	var key []byte
	if plain, err := new(opener).open(nil, body, []byte(from), keys); err == nil {
		body, key = plain, keys[0]
	}
	packet, err := Wrap(body, to, key)
	return packet, err == nil
}

// RelabelStream is Relabel for a whole encrypted message on a stream. Neither it nor the result has a label header.
func RelabelStream(message []byte, from, to string, keys [][]byte) ([]byte, error) {
	plain, encrypted, err := UnwrapStream(message, from, keys)
	if err != nil || !encrypted {
		return message, err
	}
	stream, err := WrapStream(plain, to, keys[0])
	return bytes.TrimPrefix(stream, behindLabel(to, 0)), err
}

func cutLabel(packet []byte, label string) (body []byte, ok bool) {
	body, ok = bytes.CutPrefix(packet, behindLabel(label, 0))
	return body, ok && len(body) > 0 && body[0] != typeLabel
}
