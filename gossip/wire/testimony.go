package wire

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
)

// MaxWitnesses bounds the witnesses of a Testimony.
const MaxWitnesses = 16

// Testimony says that the subject did not answer the witnesses, though their control probes were answered. It carries
// all testimonies that the sender knows of, so that no node lacks one for having missed a packet.
//
// Each node sends several copies of each, so its body is an array and not a map: what a later version adds comes behind
// these fields, and readers of today skip it.
type Testimony struct {
	Subject     string   // 1 to MaxName bytes
	Incarnation uint32   // of the subject
	Age         uint16   // how long ago the subject was first accused, in hundredths of a second; what is longer is cut off
	Witnesses   []string // at most MaxWitnesses, of 1 to MaxName bytes each, none of them the subject; none only when Before is known or for an Asker
	Hearers     []string // where packets of the subject still arrive; at most MaxWitnesses names of 1 to MaxName bytes; older versions neither send nor read it
	Before      uint16   // how long before the accusation a packet of the subject arrived anywhere, in hundredths of a second and one more; 0 = not known
	Asked       uint16   // Deprecated: older versions send it, and nobody needs it.
	Refused     uint16   // a bit for each witness, the lowest for the first: the subject's machine refused what it sent
	Asker       string   // the sender, if it lacks witnesses and wants to hear of those that others know; mostly empty, at most MaxName bytes; older versions neither send nor read it
	// Accepted, unless 0, says that the first of Hearers received no packet, but that the subject's host accepted its TCP
	// connection: that long after the accusation, in tenths of a second plus one. Older versions see an ordinary hearer,
	// so they too wait as long as memberlist would.
	Accepted uint16
}

func (*Testimony) kind() byte { return typeTestimony }
func (*Testimony) limit() int { return MaxBroadcast }

func (t *Testimony) validate() error {
	if len(t.Witnesses) == 0 && t.Before == 0 && t.Asker == "" || len(t.Witnesses) > MaxWitnesses {
		return fmt.Errorf("%w: %d witnesses, must be 1 to %d", ErrInvalid, len(t.Witnesses), MaxWitnesses)
	}
	if len(t.Hearers) > MaxWitnesses {
		return fmt.Errorf("%w: %d hearers, must be at most %d", ErrInvalid, len(t.Hearers), MaxWitnesses)
	}
	if slices.Contains(t.Witnesses, t.Subject) {
		return fmt.Errorf("%w: a witness is the subject", ErrInvalid)
	}
	return cmp.Or(checkNames("the subject", 1, t.Subject), checkNames("the requester", 0, t.Asker),
		checkNames("a hearer", 1, t.Hearers...), checkNames("a witness", 1, t.Witnesses...))
}

// EncodeSuspect returns the engine's accusation of node by from. A node hands it to its own engine, put into a packet by
// Wrap, to make it refute a testimony about itself. Names may have up to MaxName bytes.
func EncodeSuspect(node, from string, incarnation uint32) []byte {
	return encodeClaim(Suspect, node, from, incarnation)
}

// EncodeDead returns the engine's message that from holds node dead. A node hands it to its own engine to make it give a
// member up. Names may have up to MaxName bytes.
func EncodeDead(node, from string, incarnation uint32) []byte {
	return encodeClaim(Dead, node, from, incarnation)
}

func encodeClaim(kind Kind, node, from string, incarnation uint32) []byte {
	b := append(make([]byte, 0, 48+len(node)+len(from)), byte(kind), 0x83)
	b = appendRaw(b, "Incarnation")
	b = binary.BigEndian.AppendUint32(append(b, mpUint32), incarnation)
	b = appendRaw(appendRaw(b, "Node"), node)
	return appendRaw(appendRaw(b, "From"), from)
}
