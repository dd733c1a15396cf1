// Package peers holds what a node keeps about the traffic of its engine, memberlist, which tells little of it: who waits for which answer, and why
// somebody refused an exchange of state. Nothing here sends, and nothing waits.
package peers

import "heartbeat/gossip/wire"

// Who says who has answered a question.
type Who uint8

// Who may answer. One that is known better is greater.
const (
	Nobody   Who = iota // none came in time
	Silent              // somebody who accepts streams, but does not answer packets
	Somebody            // a node of ours or a plain memberlist
	Agent               // a node of ours
	Stranger            // a program of another kind that speaks the engine's protocol, such as Serf
)

// Answer is one to a question.
type Answer struct {
	To     int // the index of the question
	Who    Who
	Digest wire.Digest // of its view, if it is an Agent
}

// question is a ping of this node's own, or one that it has asked another member for.
type question struct {
	index   int
	answers chan<- Answer // has room
}

// BeginQuestions numbers that many, one after the other from the number that it returns. EndQuestions is to be called with the same.
func (t *Pings) BeginQuestions(count int) (first uint32, answers <-chan Answer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		t.open = make(map[uint32]ping)
	}
	c := make(chan Answer, count)
	first = t.asked
	for i := range count {
		t.open[wire.OwnPings|t.asked] = ping{question: question{i, c}}
		t.asked++
	}
	t.asking += count
	return first, c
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

// Answered takes the answer to a question: an ack, or the nack of a member that was asked to ping somebody and got no answer.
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
	asked.answers <- Answer{asked.index, who, s.Digest}
}
