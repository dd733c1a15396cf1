package service

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
)

// This file is a DEFLATE encoder (RFC 1951). Size limits apply to compressed definitions, and the output of
// compress/flate changes between Go releases, so with it the compiler would decide which definitions are valid.
//
// A change must not make any output longer. The search parameters find the matches that release 0.4.0 found.
const (
	minMatch      = 4
	maxMatch      = 258
	maxDistance   = 32 << 10
	farDistance   = 4096 // beyond it, a match of minMatch bytes costs more than its literals
	lazyBelow     = 16   // a shorter match is dropped if a longer one starts at the next byte
	longEnough    = 128  // a match of this length ends the search
	maxCandidates = 128

	endOfBlock = 256
)

// symbol is a letter of one of the format's alphabets, and the extra bits that follow its code.
type symbol struct{ letter, extra, extraBits int }

// token is a literal or the end of the block, or else a length with its distance.
type token struct{ first, distance symbol }

// deflate returns plain as a single block of the type that is shortest.
func deflate(plain []byte) []byte {
	tokens := tokenize(plain)
	best, dynamic := fixedBlock(tokens), dynamicBlock(tokens)
	if len(dynamic) < len(best) {
		best = dynamic
	}
	if n := len(plain); n+5 < len(best) && n <= 0xffff {
		return append([]byte{1, byte(n), byte(n >> 8), ^byte(n), ^byte(n >> 8)}, plain...)
	}
	return best
}

func tokenize(plain []byte) []token {
	// earlier[i] is the previous position with the same minMatch bytes as i, or -1.
	earlier, after := make([]int, len(plain)+1), make(map[uint32]int)
	for i := range earlier {
		earlier[i] = -1
		if i+minMatch <= len(plain) {
			key := binary.LittleEndian.Uint32(plain[i:])
			earlier[i], after[key] = after[key]-1, i+1
		}
	}
	longest := func(at int) (length, distance int) {
		limit := min(maxMatch, len(plain)-at)
		from := earlier[at]
		for tries := maxCandidates; tries > 0 && from >= max(0, at-maxDistance) && length < longEnough; tries-- {
			n := minMatch
			for n < limit && plain[from+n] == plain[at+n] {
				n++
			}
			if worthwhile := n > minMatch || at-from <= farDistance; worthwhile && n > length {
				length, distance = n, at-from
			}
			from = earlier[from]
		}
		return length, distance
	}
	var tokens []token
	for at := 0; at < len(plain); {
		length, distance := longest(at)
		if length > 0 && length < lazyBelow {
			if next, _ := longest(at + 1); next > length {
				length = 0
			}
		}
		if length == 0 {
			tokens = append(tokens, token{first: symbol{letter: int(plain[at])}})
			at++
			continue
		}
		first := ranged(length-3, 2)
		if first.letter += endOfBlock + 1; length == maxMatch {
			first = symbol{letter: 285}
		}
		tokens = append(tokens, token{first, ranged(distance-1, 1)})
		at += length
	}
	return append(tokens, token{first: symbol{letter: endOfBlock}})
}

// ranged returns the symbol for n in an alphabet that has 1<<precision letters for each power of two (section 3.2.5).
func ranged(n, precision int) symbol {
	extraBits := max(0, bits.Len(uint(n))-1-precision)
	return symbol{extraBits<<precision + n>>extraBits, n & (1<<extraBits - 1), extraBits}
}

// The codes of section 3.2.6.
var (
	fixedLiterals = newCode(slices.Concat(slices.Repeat([]int{8}, 144), slices.Repeat([]int{9}, 112),
		slices.Repeat([]int{7}, 24), slices.Repeat([]int{8}, 8)))
	fixedDistances = newCode(slices.Repeat([]int{5}, 30))
)

func fixedBlock(tokens []token) []byte {
	var w bitWriter
	w.write(0b011, 3) // final, fixed codes
	return w.finish(tokens, fixedLiterals, fixedDistances)
}

// dynamicBlock follows section 3.2.7.
func dynamicBlock(tokens []token) []byte {
	literalCounts, distanceCounts, headerCounts := make([]int, 286), make([]int, 30), make([]int, 19)
	for _, t := range tokens {
		if literalCounts[t.first.letter]++; t.first.letter > endOfBlock {
			distanceCounts[t.distance.letter]++
		}
	}
	if slices.Max(distanceCounts) == 0 {
		distanceCounts[0] = 1 // the header has at least one distance code
	}
	literals, distances := trimZeros(codeLengths(literalCounts, 15)), trimZeros(codeLengths(distanceCounts, 15))
	header := runLengths(slices.Concat(literals, distances))
	for _, s := range header {
		headerCounts[s.letter]++
	}
	headerCode := newCode(codeLengths(headerCounts, 7))
	var ordered []int
	for _, letter := range []int{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15} {
		ordered = append(ordered, headerCode.lengths[letter])
	}
	ordered = trimZeros(ordered)

	var w bitWriter
	w.write(0b101, 3) // final, dynamic codes
	w.write(len(literals)-257, 5)
	w.write(len(distances)-1, 5)
	w.write(len(ordered)-4, 4)
	for _, length := range ordered {
		w.write(length, 3)
	}
	for _, s := range header {
		w.symbol(s, headerCode)
	}
	return w.finish(tokens, newCode(literals), newCode(distances))
}

func trimZeros(s []int) []int {
	for s[len(s)-1] == 0 {
		s = s[:len(s)-1]
	}
	return s
}

// runLengths writes code lengths in the header's alphabet.
func runLengths(lengths []int) (header []symbol) {
	for at := 0; at < len(lengths); {
		length, run := lengths[at], 1
		for at+run < len(lengths) && lengths[at+run] == length && run < 138 {
			run++
		}
		repeats := at > 0 && lengths[at-1] == length
		switch {
		case length == 0 && run >= 11:
			header = append(header, symbol{18, run - 11, 7})
		case length == 0 && run >= 3:
			header = append(header, symbol{17, run - 3, 3})
		case repeats && run >= 3:
			run = min(run, 6)
			header = append(header, symbol{16, run - 3, 2})
		default:
			header, run = append(header, symbol{letter: length}), 1
		}
		at += run
	}
	return header
}

// codeLengths returns the lengths of an optimal prefix code of at most limit bits, by the package-merge algorithm.
func codeLengths(counts []int, limit int) []int {
	var letters []int
	for letter, count := range counts {
		if count > 0 {
			letters = append(letters, letter)
		}
	}
	slices.SortStableFunc(letters, func(a, b int) int { return cmp.Compare(counts[a], counts[b]) })
	type item struct{ weight, letter int } // the letter of a package is -1
	levels := make([][]item, limit)
	var below []item
	for i := range levels {
		level := make([]item, 0, len(letters)+len(below)/2)
		for rest := letters; len(rest) > 0 || len(below) > 1; {
			if len(below) > 1 && (len(rest) == 0 || below[0].weight+below[1].weight <= counts[rest[0]]) {
				level, below = append(level, item{below[0].weight + below[1].weight, -1}), below[2:]
			} else {
				level, rest = append(level, item{counts[rest[0]], rest[0]}), rest[1:]
			}
		}
		levels[i], below = level, level
	}
	lengths, take := make([]int, len(counts)), max(1, 2*len(letters)-2)
	for _, level := range slices.Backward(levels) {
		taken := level[:take]
		take = 0
		for _, it := range taken {
			if it.letter < 0 {
				take += 2
			} else {
				lengths[it.letter]++
			}
		}
	}
	return lengths
}

// prefixCode has the canonical code word of each letter (section 3.2.2), with its bits in the order of writing.
type prefixCode struct{ lengths, words []int }

func newCode(lengths []int) prefixCode {
	words, next := make([]int, len(lengths)), uint16(0)
	for length := 1; length <= 15; length++ {
		next <<= 1
		for letter := range lengths {
			if lengths[letter] == length {
				words[letter] = int(bits.Reverse16(next) >> (16 - length))
				next++
			}
		}
	}
	return prefixCode{lengths, words}
}

type bitWriter struct {
	out           []byte
	pending, used int
}

func (w *bitWriter) write(value, n int) {
	w.pending |= value << w.used
	for w.used += n; w.used >= 8; w.used -= 8 {
		w.out = append(w.out, byte(w.pending))
		w.pending >>= 8
	}
}

func (w *bitWriter) symbol(s symbol, code prefixCode) {
	w.write(code.words[s.letter], code.lengths[s.letter])
	w.write(s.extra, s.extraBits)
}

func (w *bitWriter) finish(tokens []token, literals, distances prefixCode) []byte {
	for _, t := range tokens {
		if w.symbol(t.first, literals); t.first.letter > endOfBlock {
			w.symbol(t.distance, distances)
		}
	}
	w.write(0, 7) // completes the last byte
	return w.out
}
