package reason

import (
	"fmt"
	"time"
)

// What speaks against a member, or for it.
const (
	OwnProbeUnanswered Plain = "it did not answer this node's probe"
	AccusedAnew        Plain = "accused anew at a higher incarnation"
	AccusedItself      Plain = "this node is accused itself"
	SilentLikeMost     Plain = "it does not answer this node, and neither do most others"
	Answered           Plain = "it answered this node's probe"
	StillHeard         Plain = "packets of it still arrive there"
	HeldForQuorum      Plain = "the engine was told that it failed, and no quorum here has confirmed it"
	HeldForTime        Plain = "the engine was told that it failed, but the time for a verdict has not come"
)

// Accused is an accusation or a testimony of another node.
type Accused struct{ By string }

func (r Accused) String() string {
	return r.By + " got no answer from it"
}

// Testified is what this node found as a witness.
type Testified struct {
	Controls, Answering int
	Refused             bool
}

func (r Testified) String() string {
	s := fmt.Sprintf("it did not answer this node, though %d of %d controls did", r.Answering, r.Controls)
	if r.Refused {
		s += ", and its machine refused a packet"
	}
	return s
}

// Abstained is a look of this node that proves nothing.
type Abstained struct{ Controls, Answering int }

func (r Abstained) String() string {
	return fmt.Sprintf("it did not answer this node, but only %d of %d controls did: the fault may be this node's", r.Answering, r.Controls)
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
	return fmt.Sprintf("a packet of it had arrived %s %v before the accusation", where, r.Before.Round(10*time.Millisecond))
}

// Stalled is an earlier silence, for which a verdict waits longer.
type Stalled struct{ Silence, Ago, Wait time.Duration }

func (r Stalled) String() string {
	return fmt.Sprintf("it had come back from a silence of %v only %v ago, so a verdict waits until %v after the accusation",
		r.Silence.Round(10*time.Millisecond), r.Ago.Round(time.Second), r.Wait.Round(10*time.Millisecond))
}
