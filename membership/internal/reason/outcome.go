package reason

import (
	"cmp"
	"fmt"
	"time"
)

// Reasons why a member is considered alive again.
const (
	AnswersAgain     Plain = "it responds to this node again"
	RefutedUnaccused Plain = "it announced that it is alive, as a member does when any node suspects it"
	RefutedWhileHeld Plain = "it refuted the accusation after its SWIM suspicion had expired"
)

// ProcessGone ends a Verdict on a member whose machine refused the witnesses.
const ProcessGone = "its machine refuses packets for it"

// ProcessStalled ends a failure that waited for verdict.stall.
const ProcessStalled = "its host accepts connections, but the process does not reply"

// Verdict is a failure that a quorum has confirmed. It has no Witnesses if this node was the only one left.
type Verdict struct {
	Accusers, Witnesses []string
	Within              time.Duration // from the accusation to the last testimony
	Refused, Stalled    bool
	Extension           Extension
}

func (r Verdict) String() string {
	s := fmt.Sprintf("confirmed by %s within %v", List(r.Witnesses), r.Within.Round(time.Millisecond))
	if len(r.Witnesses) == 0 {
		s = "decided by this node alone, because no other witness is left"
	} else if !r.Refused { // a refusal needs no controls
		s += ", which can reach other members"
	}
	if len(r.Accusers) > 0 {
		s = fmt.Sprintf("accused by %s, %s", briefly(r.Accusers), s)
	}
	if r.Refused {
		s += "; " + ProcessGone
	} else if r.Stalled {
		s += "; " + ProcessStalled
	}
	return s
}

// MassVerdict is a verdict on one of many suspects, for which the rounds of a roll stand in for the witnesses.
type MassVerdict struct {
	Rounds    int
	Stalled   bool
	Extension Extension
}

func (r MassVerdict) String() string {
	s := fmt.Sprintf("absent from %d rounds of the roll in a mass failure: it did not answer the node that probed it, "+
		"and a sample of the absent members did not answer this node", r.Rounds)
	if r.Stalled {
		s += "; " + ProcessStalled
	}
	return s
}

// GivenUp is a failure that memberlist declared without a quorum.
type GivenUp struct {
	Accusers  []string
	After     time.Duration
	Stalled   bool
	Refused   bool
	CutOff    bool // this node had no majority
	Extension Extension
}

func (r GivenUp) String() string {
	s := "memberlist declared it failed; this node saw no accusation"
	if len(r.Accusers) > 0 {
		s = fmt.Sprintf("accused by %s and not refuted for %v", briefly(r.Accusers), r.After.Round(time.Millisecond))
	}
	switch {
	case r.Refused:
		s += "; " + ProcessGone
	case r.Stalled:
		s += "; " + ProcessStalled
	case r.CutOff:
		s += "; this node has no majority, so the member may be running beyond a network split"
	}
	return s
}

// Unheard is a failure declared by a node that gets no answer from most members.
type Unheard struct{ For time.Duration }

func (r Unheard) String() string {
	return fmt.Sprintf("it has not answered this node for %v, and neither did most others: this node may be cut off", r.For.Round(time.Second))
}

// Unreliable is the failure of a member that refutes, but hardly answers.
type Unreliable struct {
	Witnesses      []string
	Last           string // the witness whose counts these are
	Pings, Answers int
}

func (r Unreliable) String() string {
	return fmt.Sprintf("it refutes accusations, but %s found that it answers few pings (%d of %d from %s, including late answers)",
		briefly(r.Witnesses), r.Answers, r.Pings, r.Last)
}

// Refuted is the member's own proof that it lives.
type Refuted struct{ Incarnation uint32 }

func (r Refuted) String() string {
	return fmt.Sprintf("it refuted the accusation with incarnation %d", r.Incarnation)
}

// Lapsed is a suspicion that expired without being confirmed or refuted.
type Lapsed struct{ After time.Duration }

func (r Lapsed) String() string {
	return fmt.Sprintf("the suspicion was neither confirmed nor refuted for %v", r.After)
}

// Unconfirmed is a verdict that memberlist never confirmed.
type Unconfirmed struct{ After time.Duration }

func (r Unconfirmed) String() string {
	return fmt.Sprintf("no SWIM suspicion confirmed within %v that it is gone", r.After)
}

// Probation explains why a member that is running again is still listed as failed.
type Probation struct {
	Flaps int // failures in a row soon after coming back; 0 when it is for being Unreliable
	Takes time.Duration
}

func (r Probation) String() string {
	cause := "it answers too few probes"
	if r.Flaps > 0 {
		times := cmp.Or(map[int]string{1: "once", 2: "twice"}[r.Flaps], fmt.Sprintf("%d times", r.Flaps))
		cause = fmt.Sprintf("it is flapping: it failed %s shortly after recovering", times)
	}
	return fmt.Sprintf("%s, so it is listed as failed until no member has suspected it for %v", cause, r.Takes)
}

// Passed is the end of a probation.
type Passed struct{ Took time.Duration }

func (r Passed) String() string {
	return fmt.Sprintf("nobody has accused it for %v since it came back", r.Took)
}
