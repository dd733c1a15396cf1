package incident

import (
	"iter"
	"math/big"
	"math/bits"
	"time"
)

// Fault is what can be wrong with a directed link, or a set of such faults. The values are part of the wire protocol.
type Fault uint8

// The faults, worst first. A fault in either direction of a link hides the later ones from a test.
const (
	Cut Fault = 1 << iota
	NoUDP
	Delay
	Loss
	NoLarge // only large packets are lost
	NoTCP

	// AnyFault is the set of all.
	AnyFault = NoTCP<<1 - 1
	// evident faults show in every test. The others cost more packets, so a test must ask for them.
	evident = Cut | NoUDP
	// passable faults let every small packet through, so they never explain a link without any answer.
	passable = Delay | NoLarge | NoTCP
	// outbound faults are tested only in the direction from the member that runs the test.
	outbound = NoLarge | NoTCP
)

var faults = []Fault{Cut, NoUDP, Delay, Loss, NoLarge, NoTCP}

// Test asks the member From to examine its link to To for some faults.
type Test struct {
	From, To string
	For      Fault
}

// Result is the outcome of a Test.
type Result struct {
	Test
	Found   Fault   // the worst one; 0 if the link is fine
	Out, In bool    // the directions that have it; neither is set if only round trips were measured
	Loss    float64 // of round trips
	RTT     time.Duration
}

// evidence is what is known about one direction of a link.
type evidence struct {
	tested, found Fault
	loss          float64
	rtt           time.Duration
}

// graph has the evidence by sender and receiver. A link has an entry for both of its directions, or for neither.
type graph []map[int]evidence

// record replaces the older evidence about the faults that the test could see.
func (g graph) record(from, to int, r Result) {
	tested := r.For | evident | r.Found
	if r.Found != 0 {
		tested &= r.Found<<1 - 1
	}
	update := func(from, to int, tested Fault, affected bool) {
		e := g[from][to]
		e.tested, e.found = e.tested|tested, e.found&^tested
		if affected && r.Found&tested != 0 {
			e.found, e.loss, e.rtt = e.found|r.Found, r.Loss, r.RTT
		}
		g[from][to] = e
	}
	update(from, to, tested, r.Out || !r.In)
	update(to, from, tested&^outbound, r.In || !r.Out)
}

// answer says whether a directed link has a fault.
type answer uint8

const (
	untested answer = iota
	hidden          // by a worse fault; also the answer for a member and itself
	absent
	present
)

func (g graph) has(f Fault, from, to int) answer {
	e := g[from][to]
	switch {
	case from == to || (e.found|g[to][from].found)&(f-1) != 0:
		return hidden
	case e.found&f != 0:
		return present
	case e.tested&f != 0:
		return absent
	}
	return untested
}

// set holds members by their index. A copy shares its storage, so only its creator may call add.
type set struct{ bits big.Int }

func (s *set) add(i int)     { s.bits.SetBit(&s.bits, i, 1) }
func (s set) has(i int) bool { return s.bits.Bit(i) == 1 }

func (s set) with(other set) (union set) {
	union.bits.Or(&s.bits, &other.bits)
	return union
}

func (s set) without(other set) (rest set) {
	rest.bits.AndNot(&s.bits, &other.bits)
	return rest
}

func (s set) len() (n int) {
	for _, word := range s.bits.Bits() {
		n += bits.OnesCount(uint(word))
	}
	return n
}

func (s set) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range s.bits.BitLen() {
			if s.has(i) && !yield(i) {
				return
			}
		}
	}
}
