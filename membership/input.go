package membership

import (
	"net/netip"
	"time"
)

// Input is an event for [Core.Step]. Only types of this package implement it. The core takes ownership of the maps in
// an input: the caller must not modify them afterward, but may share one map among inputs.
type Input interface{ input(*Core) }

// Joined reports that memberlist now considers the member alive (NotifyJoin). It is also reported once at startup for
// this node. It overrides failed and left at any incarnation, because memberlist has checked it against its own table
// and may have forgotten the old incarnation.
type Joined struct {
	Name        string
	Addr        netip.AddrPort
	Tags        map[string]string
	Incarnation uint32 // 0 when not known
	Life        uint32 // distinguishes the process from earlier ones with the same name; 0 when not known
}

// Updated reports that memberlist has a new address or new tags for a member (NotifyUpdate). For a member that is not
// held, it is equivalent to [Joined].
type Updated struct {
	Name        string
	Addr        netip.AddrPort
	Tags        map[string]string
	Incarnation uint32 // 0 when not known
	Life        uint32 // as in Joined
}

// Accused reports that Accuser suspects Subject at the given incarnation. The tap produces it for every suspect
// message, inbound or outbound. It counts if the member is held and the incarnation is not lower than the known one.
// The first accusation makes the member suspect, and later accusers are kept as evidence. An accusation of this node
// only goes to the journal.
type Accused struct {
	Subject     string
	Incarnation uint32
	Accuser     string
	Source      Source // SourceInbound, or SourceOutbound for this node's own and relayed ones
}

// Refuted reports that the tap saw an alive message about the subject. If the incarnation is higher than the known one,
// a member that memberlist has not declared dead becomes alive or goes on probation, whether it was suspect or gone. A
// member that memberlist has declared dead returns only through [Joined].
type Refuted struct {
	Subject     string
	Incarnation uint32
}

// EngineFailed reports that memberlist declared the member dead (NotifyLeave). The accusers collected so far are the
// evidence. With Config.Verdicts the failure may be held back: subscribers see a suspect, which may still refute.
type EngineFailed struct {
	Name        string
	Incarnation uint32 // 0 when not known
}

// EngineLeft reports that the member left gracefully (memberlist's NotifyLeave with the state left). No other input can
// make this node itself gone.
type EngineLeft struct {
	Name        string
	Incarnation uint32 // 0 when not known
}

// ForcedOut says that an operator forced a failed member out, at this node or, by
// broadcast, at another. The failed member becomes left; with Prune a failed or left
// member is removed at once, and its name is remembered for a while so that an older
// [Record] does not bring it back. It is ignored for members that are held here and
// when the incarnation is known and lower than the member's.
type ForcedOut struct {
	Subject     string
	Incarnation uint32 // 0 when not known
	Prune       bool
	By          string // the node at which the operator gave the order; empty when not known
}

// Record is one node's record of a failed, left or pruned member. [Core.Records] produces it, a push/pull carries it as
// user state, and the receiver applies it as an input. It adds unknown members, so that a newcomer's table matches the
// others, and merges into failed and left members. It never changes a held member, except one whose failure is held
// back and that has in fact left.
//
// A record is neither accepted nor sent during the last sixteenth of the retention for its state. Otherwise two nodes
// that saw a failure seconds apart would keep restoring each other's expired records.
type Record struct {
	Name        string
	Addr        netip.AddrPort // if invalid, the known address and tags are kept
	Tags        map[string]string
	Incarnation uint32
	State       State         // Failed or Left
	Age         time.Duration // how long ago it entered State, or was pruned; ages need no common clock
	ForcedOut   bool
	Pruned      bool
	By          string // the sender, set by the receiver; empty in the result of Core.Records
}

// Conflict reports that two nodes use one name (memberlist's NotifyConflict). Ours is the address that memberlist
// keeps, and Theirs the one it rejected. Subscribers are notified at most once a minute per name.
type Conflict struct {
	Name         string
	Ours, Theirs netip.AddrPort
	// Moved means that both addresses belong to one process, whose leave from the old address has not arrived yet. No
	// conflict is reported.
	Moved bool
}

// Findings is the evidence about one accusation that nodes exchange.
type Findings struct {
	Subject     string
	Incarnation uint32        // at which it is accused
	Witnesses   []string      // up to 16 witnesses that found it silent, in order of arrival; may be empty
	Asked       []bool        // Deprecated: it is ignored.
	Refused     []bool        // per witness, whether the subject's host refused its packet; missing means false
	Age         time.Duration // how long ago the subject was first accused
	Hearers     []string      // up to 4 members that still receive its packets, in order of arrival
	Before      time.Duration // time from its last packet at any node to the accusation; negative if unknown
	Asker       string        // the sender, if it lacks a quorum and asks for one; usually empty

	AcceptedFrom  string        // the member whose connection the subject's host accepted last (see [Accepted]); empty = none
	AcceptedAfter time.Duration // how long after the accusation that was
}

// Testified delivers another node's findings about an accusation. A witness counts if it is held and ranks at or near
// the top of this node's own selection. A testimony that counts is also an accusation.
//
// While any member still receives the subject's packets, a verdict waits as long as memberlist would. It also waits
// until the subject has been silent for Verdicts.Silence. If the subject's host refused a quorum of witnesses, it waits
// only for Verdicts.Restart. Without Config.Verdicts, the input is ignored.
type Testified struct{ Findings }

// Probed is the result of a [Probe]. It is ignored if the core no longer waits for it.
type Probed struct {
	Subject          string
	Incarnation      uint32 // of the Probe
	Answered         bool   // the subject answered
	ControlsAsked    int
	ControlsAnswered int
	Last             bool // of the Probe
	Early            bool // an interim result: no answer yet, and the final result follows
	Refused          bool // the subject's host refused a packet: the host is up, but the process is not
}

// Deaf says that at least half of the controls were silent, so that the fault may be this node's own.
func (p Probed) Deaf() bool { return p.ControlsAsked > 0 && 2*p.ControlsAnswered <= p.ControlsAsked }

// Heard reports that this node received a packet from an accused member. It delays a verdict as described for
// [Testified]. It is ignored without Config.Verdicts, or if the member is not suspect.
type Heard struct {
	Subject string
	At      time.Time // zero = now
}

// Health reports this node's memberlist health score (GetHealthScore). 0 is healthy, and each point slows probing.
type Health struct{ Score int }

// Slow says whether this node reads its packets later than the probe timeout, which makes it degraded.
type Slow struct{ Slow bool }

// Tick reports only that time has passed. It is due at [Core.NextWake].
type Tick struct{}

func (in Joined) input(c *Core)       { c.joined(in) }
func (in Updated) input(c *Core)      { c.updated(in) }
func (in Accused) input(c *Core)      { c.accused(in) }
func (in Refuted) input(c *Core)      { c.refuted(in) }
func (in EngineFailed) input(c *Core) { c.engineGone(in.Name, Claim{in.Incarnation, Failed}) }
func (in EngineLeft) input(c *Core)   { c.engineGone(in.Name, Claim{in.Incarnation, Left}) }
func (in ForcedOut) input(c *Core)    { c.forcedOut(in) }
func (in Record) input(c *Core)       { c.record(in) }
func (in Conflict) input(c *Core)     { c.conflict(in) }
func (in Testified) input(c *Core)    { c.testified(in) }
func (in Probed) input(c *Core)       { c.probed(in) }
func (in Heard) input(c *Core)        { c.heardFrom(in) }
func (in Health) input(c *Core)       { c.health = in.Score }
func (in Slow) input(c *Core)         { c.slow = in.Slow }
func (Tick) input(*Core)              {}

// Effect is an action or notification that the core's owner must carry out. Only types of this package implement it.
type Effect interface{ effect() }

// Changed asks the owner to tell subscribers about a change.
type Changed struct{ Change }

// Probe asks the owner to probe the subject and the controls directly and at the same time. The owner reports an early
// [Probed] if the subject has not answered after a while, and a final one with the result. At most 16 probes that need
// a majority of their controls and 64 others are in progress at a time, plus 64 of each kind with a Wait. A probe is
// abandoned if its result does not arrive within Wait plus six probe intervals.
type Probe struct {
	Subject     Target
	Incarnation uint32
	Controls    []Target      // at most Verdicts.Controls, or this node if no other is left
	AnyControl  bool          // the controls only rule out this node's own outage: Probed counts them as one
	Last        bool          // the final probe before a verdict; Probed must repeat this value
	Wait        time.Duration // for how long after Verdicts.ProbeTimeout an answer of the subject still counts
	Connect     bool          // also open a TCP connection to the subject, and report [Accepted] if it gets no reply
}

// Listen asks the owner to report with [Heard] if it has recently received a packet from the subject.
type Listen struct{ Subject Target }

// Testify asks the owner to send findings to the members in To. Unless Quietly is set, it also gossips them, in place
// of its earlier message about the subject.
type Testify struct {
	Findings          // the owner may retain it
	To       []Target // at most 20; the owner may retain it
	Quietly  bool     // send only to the members in To
}

// Summon asks the owner to send this node's accusation of the subject directly to its witnesses, or to the subject so
// that it refutes. The owner may leave it out: that costs time.
type Summon struct {
	Subject     string
	Incarnation uint32
	To          []Target // at most 16; the owner may retain it
}

// Refute asks the owner to make memberlist refute an accusation of this node at that incarnation. It is needed because
// testimonies do not pass through memberlist.
type Refute struct {
	Incarnation uint32
	Witness     string // who testified
}

// GiveUp asks the owner to tell memberlist that the subject is dead. Either a node with its name has started at another
// address after a verdict, or it has been unreachable for memberlist's suspicion timeout and no verdict is possible.
type GiveUp struct {
	Subject     string
	Incarnation uint32
}

// Reconcile asks the owner to exchange state with the subject. The subject answers this node although it is accused or
// reported failed, and no refutation has arrived: either gossip missed this node, or the subject does not know of the
// accusation. It is requested at most once per subject in Verdicts.Patience, and the owner may skip it.
type Reconcile struct {
	Subject Target
}

func (Changed) effect()   {}
func (GiveUp) effect()    {}
func (Probe) effect()     {}
func (Testify) effect()   {}
func (Summon) effect()    {}
func (Listen) effect()    {}
func (Reconcile) effect() {}
func (Refute) effect()    {}

// Inquire asked the owner to ask members about the subject.
//
// Deprecated: no core asks for it.
type Inquire struct {
	Subject     string
	Incarnation uint32
	Accuser     string
	To          []Target
}

// Inquired said that the members of an [Inquire] are being asked.
//
// Deprecated: it is ignored.
type Inquired struct {
	Subject     string
	Incarnation uint32
}

func (Inquire) effect()      {}
func (Inquired) input(*Core) {}
