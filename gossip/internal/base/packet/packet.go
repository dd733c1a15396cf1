// Package packet computes how much fits into a memberlist packet.
package packet

// What the engine adds: a compound message's header; the length field of each message in it, and the type of a
// user message; encryption's version, nonce and tag.
const (
	Compound = 2
	Message  = 2 + 1
	Cipher   = 1 + 12 + 16
	label    = 2 // beside the text
)

// MaxFrame is what a packet takes at most beside one message of ours: the longest label is 255 bytes.
const MaxFrame = label + 255 + Cipher + Compound + Message

// Largest is the largest packet that the engine can fill. Into a packet with
// a ping it puts as much news as there is room for, and counts all of it in one
// byte: the receiver loses a packet of 256 messages. At most 254 pieces of news of
// the smallest size (minNews) fit beside the smallest message that takes some along
// (minCarrier).
const Largest = Compound + minCarrier + 255*minNews - 1

const (
	minNews    = 2 + 29 // its length field, and a suspicion between members whose names have one letter
	minCarrier = 9      // an answer that an indirect probe has failed
)

// Room is what a packet of that size has room for when nothing else is in it.
func Room(size int, cluster string, encrypted bool) int {
	room := size - Compound
	if cluster != "" {
		room -= label + len(cluster)
	}
	if encrypted {
		room -= Cipher
	}
	return room
}

// Framing is what a packet adds to a single message.
func Framing(cluster string, encrypted bool) int { return Message - Room(0, cluster, encrypted) }

// Size is what messages take in a packet where each has that overhead.
func Size(messages [][]byte, overhead int) int {
	sum := 0
	for _, m := range messages {
		sum += overhead + len(m)
	}
	return sum
}
