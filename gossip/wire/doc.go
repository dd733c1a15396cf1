// Package wire defines the wire formats: it inspects memberlist's packets, and encodes the messages that heartbeat adds
// to them.
//
// # memberlist's packets
//
// memberlist reports neither suspicions nor incarnations, so the tap reads both from inbound and outbound packets. A
// packet has these layers, outermost first. All but the message are optional.
//
//	label       244, length (1..255), label
//	encryption  version (0 or 1), nonce (12), ciphertext, tag (16): AES-GCM, the label is authenticated too;
//	            version 0 pads the plaintext; no current peer sends it, and it is rejected
//	checksum    12, CRC-32 (IEEE, big endian) of the rest
//	compressed  9, msgpack {Algo: 0 (LZW), Buf: LZW with least significant bits first, 8 bits wide}
//	compound    7, count (1 byte), count lengths (2 bytes each, big endian), the messages
//	message     type (1 byte), msgpack map of the message's fields, or the bytes of a user message
//
// Compressed and compound layers may contain each other. [Peeker] reads all of them and modifies nothing, so memberlist
// still gets a packet that Peeker cannot read, unless the error is [ErrUnsafe].
//
// # heartbeat's messages
//
// They are sent as memberlist user messages, and as the user state of a push/pull:
//
//	0xb7, version (1), type (1 byte), body
//
// The body is msgpack (the current specification), encoded by go-msgpack. Most bodies are an array of fields, so new
// fields go last. ForcedOut and Merged are maps, and a StateSync is a map followed by one map per record. Addresses and
// metadata are encoded as strings. Readers skip unknown fields. An unknown magic byte, version or type gives
// ErrUnknown, which callers ignore, so other releases and plain memberlist programs do no harm. A body whose meaning
// changes needs a new version or type.
//
// A node's metadata carries its tags: 0xb7, version (1), and a msgpack map of strings. The map is sorted by key, so
// equal tags give equal bytes.
package wire
