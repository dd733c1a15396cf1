// Package peers tracks what memberlist does not expose: a mirror of its member table with incarnations, the pings that
// wait for an ack, and why a state exchange failed. Nothing here sends or blocks.
package peers

import (
	"net/netip"
	"time"

	"heartbeat/gossip/wire"
)

// Who classifies the responder to a question, which is one of the node's own pings.
type Who uint8

// The kinds of responder. A more specific one is greater.
const (
	Nobody   Who = iota // none came in time
	Silent              // it accepts streams, but does not answer packets
	Somebody            // a heartbeat or plain memberlist node
	Agent               // a heartbeat node
	Stranger            // another memberlist program, such as Serf
)

// Answer is the response to a question.
type Answer struct {
	To     int // the index of the question
	Who    Who
	Digest wire.Digest    // of its view, if it is an Agent
	SeenAs netip.AddrPort // the source of the question, if that was a wire.Checkup
	TCP    wire.Callback  // the outcome of the TCP ping that a wire.Checkup asked for
}

// question is a direct or indirect ping that the node sends itself, without memberlist.
type question struct {
	index   int
	answers chan<- Answer
}

// BeginQuestions reserves count consecutive sequence numbers and returns the first. The caller must pass the same range
// to EndQuestions.
func (t *Pings) BeginQuestions(count int) (first uint32, answers <-chan Answer) {
	c := make(chan Answer, count)
	t.mu.Lock()
	defer t.mu.Unlock()
	first = t.nextLocked()
	for i := range count {
		t.expectLocked(question{i, c})
	}
	return first, c
}

// Expect reserves one sequence number, whose response goes to answers if that has room. The caller must pass the number
// to EndQuestions.
func (t *Pings) Expect(index int, answers chan<- Answer) uint32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	seqNo := t.nextLocked()
	t.expectLocked(question{index, answers})
	return seqNo
}

// nextLocked starts the numbers from the clock. A member that resumes from a pause acks the pings of this node's last
// process, and those acks must not pass for the answers of other members.
func (t *Pings) nextLocked() uint32 {
	if t.asked == 0 {
		t.asked = uint32(time.Now().UnixMicro())
	}
	return t.asked
}

func (t *Pings) expectLocked(q question) {
	if t.open == nil {
		t.open = make(map[uint32]ping)
	}
	t.open[wire.OwnPings|t.asked] = ping{question: q}
	t.asked++
	t.asking++
}

// EndQuestions forgets those that were not answered.
func (t *Pings) EndQuestions(first uint32, count int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range count {
		t.takeQuestionLocked(wire.OwnPings | (first + uint32(i)))
	}
}

func (t *Pings) takeQuestionLocked(seqNo uint32) (q question, ok bool) {
	if q = t.open[seqNo].question; q.answers == nil {
		return q, false
	}
	delete(t.open, seqNo)
	t.asking--
	return q, true
}

// Answered records the response to a question: an ack, or the nack of a relay that got no answer.
func (t *Pings) Answered(s wire.Seen) {
	t.mu.Lock()
	defer t.mu.Unlock()
	asked, ours := t.takeQuestionLocked(s.SeqNo)
	if !ours {
		return
	}
	who := Somebody
	switch {
	case s.Kind == wire.Nack:
		who = Nobody
	case s.Foreign:
		who = Stranger
	case s.Told:
		who = Agent
	}
	answer := Answer{To: asked.index, Who: who, Digest: s.Digest}
	if s.Checkup != nil {
		answer.SeenAs, answer.TCP = s.Checkup.Addr, s.Checkup.TCP
	}
	select {
	case asked.answers <- answer:
	default:
	}
}
