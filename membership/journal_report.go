package membership

import (
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// EntryKind is the type of a journal [Entry].
type EntryKind uint8

// The kinds of journal entry.
const (
	EntryJoined     EntryKind = iota + 1 // memberlist considers it alive, again or for the first time
	EntryUpdated                         // its address or tags changed
	EntryAccused                         // one accuser's first accusation at that incarnation
	EntryRefuted                         // it raised its incarnation
	EntryLapsed                          // a suspicion was dropped
	EntryFailed                          // it failed
	EntryLeft                            // it left
	EntryForcedOut                       // an operator forced it out
	EntryRemoved                         // it was forgotten or pruned
	EntryCondition                       // this node's own condition changed
	EntryConflict                        // two nodes use its name
	EntryTestified                       // a witness got no answer from it though its controls answered
	EntryAbstained                       // this node got no answer from it, nor from its controls
	EntryAnswered                        // it answered this node's probe
	EntryVerdict                         // it failed by a quorum of witnesses
	EntryOverturned                      // it proved itself alive after a verdict
	EntryHeld                            // a failure reported by memberlist is held back
	// By still receives its packets; without By, one arrived just before the accusation
	EntryHeard
	EntryHealed      // this node reached it again, and members came back because of it
	EntryProbation   // memberlist considers it alive, but it failed too often to be trusted yet
	EntryStalled     // it is accused, but stalled before, so a verdict waits longer
	EntryUnreliable  // it failed despite refuting: many accuse it and it answers few pings
	EntryAccepted    // its host accepted a connection from By and the process did not reply: it is stalled
	EntryUnreachable // the witnesses and this node get no answer from it; the verdict waits for its timeout
	EntryReachable   // it was unreachable, and has answered or refuted
	EntryRestarted   // it is a new process, although it has neither left nor failed
	EntryMoved       // it has returned at another address
)

var entryNames = []string{"", "joined", "updated", "accused", "refuted", "lapsed", "failed", "left", "forced-out",
	"removed", "condition", "conflict", "testified", "abstained", "answered", "verdict", "overturned", "held-back", "heard", "healed", "probation", "stalled", "unreliable", "accepted",
	"unreachable", "reachable", "restarted", "moved"}

// String returns the kind as one word, such as "joined" or "forced-out".
func (k EntryKind) String() string { return nameOf(entryNames, k) }

// MarshalText returns the kind as one word, empty for the zero EntryKind.
func (k EntryKind) MarshalText() ([]byte, error) { return marshalName(entryNames, "entry kind", k) }

// UnmarshalText is the inverse of MarshalText. On error k keeps its value.
func (k *EntryKind) UnmarshalText(text []byte) error {
	return unmarshalName(entryNames, "entry kind", text, k)
}

// Source says how a piece of information reached the core.
type Source uint8

// The sources.
const (
	SourceInbound  Source = iota + 1 // a message that arrived
	SourceOutbound                   // a message that this node sent: its own or relayed
	SourceEngine                     // memberlist's own decision
	SourceOperator                   // an operator's order
	SourceMemory                     // another node's record
	SourceRule                       // a rule of this package: retention, lapse, condition
)

var sourceNames = []string{"", "inbound", "outbound", "engine", "operator", "memory", "rule"}

// String returns "inbound", "outbound", "engine", "operator", "memory" or "rule".
func (s Source) String() string { return nameOf(sourceNames, s) }

// MarshalText returns the name of the source, empty for the zero Source.
func (s Source) MarshalText() ([]byte, error) { return marshalName(sourceNames, "source", s) }

// UnmarshalText is the inverse of MarshalText. On error s keeps its value.
func (s *Source) UnmarshalText(text []byte) error {
	return unmarshalName(sourceNames, "source", text, s)
}

// Entry is one line of the journal: what happened, when, and who said it.
type Entry struct {
	At          time.Time
	Subject     string // the member it is about
	Kind        EntryKind
	Incarnation uint32 // the one known or claimed then; 0 = not known
	By          string // the reporting node; empty for memberlist and for rules
	Via         Source
	Note        string // one plain sentence for people; may be empty
	Refused     bool   // for a verdict: the member's host refused packets, so only Verdicts.Restart applied
	NoQuorum    bool   // for a verdict: this node was alone, or a roll stood in for the witnesses
	// Evidence says what this node knew about a failure or a return. It is empty for other entries, and if the node
	// could not tell.
	//
	//	refused       the member's host refused packets
	//	stalled       its host accepted a connection, but the process did not reply
	//	silent        a quorum of witnesses got no response of any kind
	//	mass_failure  it was absent from the rounds of a roll
	//	cut_off       it did not answer, and this node had no majority
	//	unreliable    it refuted, but answered few pings
	//	new_process   it came back after a restart
	//	same_process  it came back without one
	Evidence string
	// Extension says why a failure was declared later than usual. It is empty otherwise.
	//
	//	earlier_silence  the member had recovered from a stall or an outage before
	//	still_sending    some node still received its packets
	//	congestion       this node was congested, or many refutations were under way
	Extension string
	// Condition is this node's new condition, in an entry of the kind EntryCondition.
	Condition Condition
}

// changes maps journal entry kinds to the changes that subscribers receive.
var changes = map[EntryKind]ChangeKind{
	EntryJoined: ChangeJoined, EntryOverturned: ChangeJoined, EntryUpdated: ChangeUpdated, EntryRefuted: ChangeRefuted, EntryLapsed: ChangeLapsed,
	EntryFailed: ChangeFailed, EntryVerdict: ChangeFailed, EntryUnreliable: ChangeFailed, EntryLeft: ChangeLeft, EntryForcedOut: ChangeLeft,
	EntryRemoved: ChangeRemoved, EntryConflict: ChangeConflict,
}

// transition moves r to another state as of now, and reports that.
func (c *Core) transition(r *row, p phase, inc uint32, kind EntryKind, via Source, why reason.Reason, by ...string) {
	before, f := r.fact.state, *r.fact
	f.inc, f.since, f.forcedOut = inc, c.now, kind == EntryForcedOut
	c.become(r, p, f)
	c.report(r.fact, before, kind, via, why, by...)
}

// report sends a member's change to subscribers and the journal. by lists the nodes that reported it.
func (c *Core) report(f *fact, before State, kind EntryKind, via Source, why reason.Reason, by ...string) {
	who := ""
	if len(by) == 1 && !(kind == EntryFailed && via == SourceEngine) { // accusers and witnesses have entries of their own
		who = by[0]
	}
	c.emit(changes[kind], f, before, by, why)
	c.write(kind, f, f.inc, who, via, why)
}

// emit tells subscribers about a change of a member.
func (c *Core) emit(kind ChangeKind, f *fact, before State, by []string, why reason.Reason) {
	if len(by) == 1 && by[0] == "" { // it is not known who said it
		by = nil
	}
	cause, args := reason.Cause(why)
	c.effects = append(c.effects, Changed{Change{
		Kind:   kind,
		At:     c.epoch.Add(c.now),
		Member: f.member(c.epoch),
		Before: before,
		By:     slices.Clone(by),
		Reason: why.String(),

		Cause: cause, CauseArgs: args,
	}})
}

// write adds an entry to the journal.
func (c *Core) write(kind EntryKind, f *fact, inc uint32, by string, via Source, why reason.Reason) {
	c.totals.counts.count(kind, via)
	c.journal.add(slot{at: c.now, subject: f.name, kind: kind, inc: inc, by: by, via: via, why: why})
}

// reportReachability follows a change of the unreachable flag.
func (c *Core) reportReachability(r *row) {
	kind, why := EntryReachable, reason.Reachable
	if r.fact.unreachable() {
		kind, why = EntryUnreachable, reason.Unreachable
		if r.suspicion.absent || !c.getsWitnesses(r.suspicion) {
			why = reason.UnreachableInMass
		}
	}
	c.write(kind, r.fact, r.fact.inc, "", SourceRule, why)
	c.effects = append(c.effects, Reachability{r.fact.member(c.epoch), why.String()})
}
