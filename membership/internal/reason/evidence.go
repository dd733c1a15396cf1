package reason

import (
	"fmt"
	"time"
)

// Reasons that describe evidence for or against a member.
const (
	OwnProbeUnanswered Plain = "it did not answer this node's probe"
	AccusedAnew        Plain = "accused again at a higher incarnation"
	AccusedItself      Plain = "this node was accused"
	SilentLikeMost     Plain = "it does not answer this node, and neither do most others"
	Answered           Plain = "it answered this node's probe"
	StillHeard         Plain = "that node still receives its packets"
	UnreachableInMass  Plain = "it does not answer, and many other members went silent at the same time"
	AbsentFromRoll     Plain = "it is absent from the roll of a mass failure, and did not answer the node that probed it"
	PresentInRoll      Plain = "it is present in the roll of a mass failure"
	Unreachable        Plain = "neither the witnesses nor this node get an answer from it"
	Reachable          Plain = "it has answered this node or refuted the accusation"
	HeldForQuorum      Plain = "its SWIM suspicion expired with too few witnesses for a quorum, so it stays suspect for now"
	HeldForTime        Plain = "its SWIM suspicion expired, but it stays suspect until the verdict timeout expires too"
)

// Accused is an accusation. The message does not say whether its sender probed the member or merged another's state.
type Accused struct{ By string }

func (r Accused) String() string { return r.By + " suspects it" }

// Witnessed is the testimony of another node.
type Witnessed struct{ By string }

func (r Witnessed) String() string {
	return r.By + " got no answer from it"
}

// Testified is what this node found as a witness.
type Testified struct {
	Controls, Answering int
	Refused             bool
}

func (r Testified) String() string {
	s := "it did not answer this node"
	switch {
	case r.Answering == 1:
		s += ", whose probe of another member succeeded"
	case r.Answering > 1:
		s += fmt.Sprintf(", whose probes of %d other members succeeded", r.Answering)
	}
	if r.Refused {
		s += ", and its host refused a packet"
	}
	return s
}

// Abstained is a probe by this node that was inconclusive, because too few controls answered.
type Abstained struct{ Controls, Answering int }

func (r Abstained) String() string {
	others := "another member"
	if silent := r.Controls - r.Answering; silent > 1 {
		others = fmt.Sprintf("%d other members", silent)
	}
	return "neither it nor " + others + " answered this node, so the fault may be this node's"
}

// HeardBefore is the last sign of life before an accusation.
type HeardBefore struct {
	Here   bool
	Before time.Duration
}

func (r HeardBefore) String() string {
	where := "at another node"
	if r.Here {
		where = "here"
	}
	return fmt.Sprintf("its last packet arrived %s %v before the accusation", where, r.Before.Round(10*time.Millisecond))
}

// Stalled is an earlier silence, for which a verdict waits longer.
type Stalled struct{ Silence, Ago, Wait time.Duration }

func (r Stalled) String() string {
	return fmt.Sprintf("it recovered from a silence of %v only %v ago, so a verdict waits until %v after the accusation",
		r.Silence.Round(10*time.Millisecond), r.Ago.Round(time.Second), r.Wait.Round(10*time.Millisecond))
}

// Accepted is a connection that the member's host accepted while the process did not reply.
type Accepted struct {
	From string
	Wait time.Duration
}

func (r Accepted) String() string {
	return fmt.Sprintf("its host accepted a TCP connection from %s but the process did not reply, so it counts as stalled "+
		"and has up to %v after the accusation to recover", r.From, r.Wait.Round(10*time.Millisecond))
}
