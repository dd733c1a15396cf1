package roll

import (
	"bytes"
	"math/bits"
)

// The marks of a segment travel as three planes of bits: which members are present, which of the others have a mark,
// and which of those are stalled. Most planes are nearly uniform, so each is coded as runs (Golomb 1966):
//
//	1 bit   the more common value
//	3 bits  7 minus k
//	until the plane is complete:
//	  0             2^k common values
//	  1 and k bits  that many common values, and then the other value
//
// With k = 0 that is a plain bitmap. Bits fill each byte from the lowest, and final zero bytes are left out, so a
// segment without marks is empty. Any bytes decode to some marks.

const maxRunBits = 7

// planes has, for each plane, the mark of the members that it covers so far, and their mark if their bit is set.
var planes = [...]struct{ covers, becomes Mark }{{Unknown, Present}, {Unknown, Silent}, {Silent, Stalled}}

// bitString is written at its end, and reads as zeros beyond it.
type bitString struct {
	bytes []byte
	at    int
}

func (b *bitString) write(value, width int) {
	for i := range width {
		if b.at%8 == 0 {
			b.bytes = append(b.bytes, 0)
		}
		b.bytes[b.at/8] |= byte(value >> i & 1 << (b.at % 8))
		b.at++
	}
}

func (b *bitString) read(width int) (value int) {
	for i := 0; i < width && b.at < 8*len(b.bytes); i++ {
		value |= int(b.bytes[b.at/8]>>(b.at%8)&1) << i
		b.at++
	}
	return value
}

// encode appends the code of the marks to an empty buffer.
func encode(buffer []byte, marks []Mark) []byte {
	out := bitString{bytes: buffer}
	var scratch [2 * segmentSize]byte
	for i, p := range planes {
		plane := scratch[:0]
		for _, m := range marks {
			switch decided := i > 0 && m == Present; {
			case decided, m < p.covers:
			case m >= p.becomes:
				plane = append(plane, 1)
			default:
				plane = append(plane, 0)
			}
		}
		out.writePlane(plane)
	}
	return bytes.TrimRight(out.bytes, "\x00")
}

func (b *bitString) writePlane(plane []byte) {
	common, rare := byte(0), bytes.Count(plane, []byte{1})
	if 2*rare > len(plane) {
		common, rare = 1, len(plane)-rare
	}
	k := maxRunBits
	if rare > 0 { // the mean run, rounded down to a power of two
		k = min(k, bits.Len(uint((len(plane)-rare)/rare))-1)
	}
	b.write(int(common)|(maxRunBits-k)<<1, 4)
	run := 0
	for i, value := range plane {
		switch {
		case value != common:
			b.write(1|run<<1, 1+k)
			run = 0
		case run+1 == 1<<k, i+1 == len(plane):
			b.write(0, 1)
			run = 0
		default:
			run++
		}
	}
}

// decode overwrites the marks.
func decode(marks []Mark, code []byte) {
	clear(marks)
	in := bitString{bytes: code}
	for _, p := range planes {
		common, k := in.read(1), maxRunBits-in.read(3)
		left, endsRare := 0, 0 // of the current run
		for i, m := range marks {
			if m != p.covers {
				continue
			}
			if left == 0 {
				left, endsRare = 1<<k, in.read(1)
				if endsRare == 1 {
					left = in.read(k) + 1
				}
			}
			left--
			value := common
			if left == 0 {
				value ^= endsRare
			}
			if value == 1 {
				marks[i] = p.becomes
			}
		}
	}
}
