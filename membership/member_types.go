package membership

import (
	"errors"
	"maps"
	"net/netip"
	"time"
)

// State is a member's state in a node's view. At the same incarnation, a higher value overrides a lower one.
type State uint8

// The states. The zero State means that the member is not known.
const (
	Alive   State = iota + 1 // it runs and answers
	Suspect                  // a node got no answer from it; not decided yet
	Failed                   // it stopped without leaving
	Left                     // it left gracefully, or an operator forced it out
)

var stateNames = []string{"", "alive", "suspect", "failed", "left"}

// String returns "alive", "suspect", "failed" or "left"; "unknown" for the zero State.
func (s State) String() string { return nameOf(stateNames, s) }

// MarshalText returns the name of the state, empty for the zero State.
func (s State) MarshalText() ([]byte, error) { return marshalName(stateNames, "state", s) }

// UnmarshalText is the inverse of MarshalText. On error s keeps its value.
func (s *State) UnmarshalText(text []byte) error { return unmarshalName(stateNames, "state", text, s) }

// ParseState returns the state with that name. The empty string is an error.
func ParseState(name string) (State, error) {
	if name == "" {
		return 0, errors.New(`parse state: the name is empty, want "alive", "suspect", "failed" or "left"`)
	}
	var s State
	err := s.UnmarshalText([]byte(name))
	return s, err
}

// held reports whether the member is alive or suspect here. For memberlist's view, see phase.engineHolds.
func (s State) held() bool { return s == Alive || s == Suspect }

// gone reports whether the member has failed or left.
func (s State) gone() bool { return s == Failed || s == Left }

// Member describes a node in another node's view. The caller owns Tags, because every accessor returns a clone.
type Member struct {
	Name        string
	Addr        netip.AddrPort
	Tags        map[string]string // nil when there are none
	State       State
	Incarnation uint32    // the highest one known; 0 = not known
	Since       time.Time // when it entered State, by this node's clock
	FirstSeen   time.Time // when this node first heard of it, by its own clock
	ForcedOut   bool      // it is left because an operator forced it out
	Probation   bool      // it runs, but is shown as failed because it flaps or answers few probes
	Local       bool      // it is this node itself
	// Unreachable marks a suspect that neither the witnesses nor this node get an answer from. It comes seconds before
	// the state Failed, and ends without a trace if the member answers again.
	Unreachable bool
	// Via names a relay if the member answers through it, but not this node's direct pings. The member is alive, though
	// this host may be unable to use it. Only a [View] sets the field.
	Via string
}

// Clone returns a copy that shares nothing with m.
func (m Member) Clone() Member {
	m.Tags = maps.Clone(m.Tags)
	return m
}

// Condition is a node's assessment of its own health and connectivity.
type Condition uint8

// The conditions, from good to bad. When several hold, the worst one is reported.
const (
	Connected Condition = iota + 1 // nothing is wrong
	Degraded                       // the node itself is slow, so it detects failures late
	Minority                       // fewer than half of the last stable view are reachable
	Isolated                       // no member is reachable, although the last stable view had others
)

var conditionNames = []string{"", "connected", "degraded", "minority", "isolated"}

// String returns "connected", "degraded", "minority" or "isolated".
func (c Condition) String() string { return nameOf(conditionNames, c) }

// MarshalText returns the name of the condition, empty for the zero Condition.
func (c Condition) MarshalText() ([]byte, error) { return marshalName(conditionNames, "condition", c) }

// UnmarshalText is the inverse of MarshalText. On error c keeps its value.
func (c *Condition) UnmarshalText(text []byte) error {
	return unmarshalName(conditionNames, "condition", text, c)
}

// ChangeKind says what kind of change a [Change] is.
type ChangeKind uint8

// The kinds of change.
const (
	ChangeJoined    ChangeKind = iota + 1 // it is alive now and was not held before
	ChangeUpdated                         // its address or its tags changed
	ChangeSuspected                       // the first accusation that counts
	ChangeRefuted                         // a suspect proved itself alive by a higher incarnation
	ChangeFailed                          // it is now considered failed
	ChangeLeft                            // it left, or an operator forced it out
	ChangeRemoved                         // forgotten: its retention is over, or an operator pruned it
	ChangeCondition                       // this node's own condition changed
	ChangeConflict                        // two nodes use one name
	ChangeLapsed                          // a suspicion was dropped: neither confirmed nor refuted in time
	ChangeMerged                          // two clusters have become one: the member was found where another one had failed
)

var changeNames = []string{"", "joined", "updated", "suspected", "refuted", "failed", "left",
	"removed", "condition", "conflict", "lapsed", "merged"}

// String returns the kind as one word, such as "joined" or "suspected".
func (k ChangeKind) String() string { return nameOf(changeNames, k) }

// MarshalText returns the kind as one word, empty for the zero ChangeKind.
func (k ChangeKind) MarshalText() ([]byte, error) { return marshalName(changeNames, "change kind", k) }

// UnmarshalText is the inverse of MarshalText. On error k keeps its value.
func (k *ChangeKind) UnmarshalText(text []byte) error {
	return unmarshalName(changeNames, "change kind", text, k)
}

// Change is one visible change of the table or of this node's condition. It shares
// nothing with the core.
type Change struct {
	Kind   ChangeKind
	At     time.Time
	Member Member   // after the change; for ChangeRemoved as last known; for ChangeCondition this node
	Before State    // the member's state before; 0 when it was not known
	By     []string // accusers or witnesses (at most 16) if suspected or failed; the operator's node if forced out
	Reason string   // one plain sentence for people, without a full stop
	// Cause and CauseArgs say for programs why a member failed or is alive again; Reason may be reworded in any
	// release.
	//
	//	quorum             witnesses confirmed the failure; "evidence" is silent, refused or stalled
	//	mass_failure       it was absent from the rounds of a roll; "evidence" is silent or stalled
	//	suspicion_timeout  memberlist declared it without a quorum; "evidence" is silent or stalled
	//	cut_off            most members do not answer this node
	//	unreliable         it refutes, but answers few pings
	//	record             another node or an earlier run of this node recorded it
	//	probation_passed   it has been running without an accusation for "duration"
	//
	// Cause is empty for other changes.
	Cause     string
	CauseArgs map[string]string

	Condition       Condition // for ChangeCondition: this node's new condition; otherwise 0
	ConditionBefore Condition // for ChangeCondition: the previous condition; otherwise 0
}
