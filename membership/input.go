package membership

import (
	"net/netip"
	"time"
)

// Input is something that happened. The set is sealed: the inputs are the struct types
// of this package that say so. A core takes over the maps in an input: whoever
// produced it must not change them afterwards, but may share one map among inputs.
type Input interface{ input(*Core) }

// Joined says that the engine holds the member alive and did not before (memberlist's
// NotifyJoin), for this node itself once at the start. It is a new life: it overrides
// failed and left whatever the incarnation, because the engine has judged it by its own
// table and may have forgotten the old incarnation. It is produced by the owner of the engine.
type Joined struct {
	Name        string
	Addr        netip.AddrPort
	Tags        map[string]string
	Incarnation uint32 // 0 when not known
	Life        uint32 // tells its process from an earlier one of the same name; 0 when not known
}

// Updated says that the engine has a new address or new tags for a member that it holds
// (memberlist's NotifyUpdate). For a member not held here it is as good as [Joined].
type Updated struct {
	Name        string
	Addr        netip.AddrPort
	Tags        map[string]string
	Incarnation uint32 // 0 when not known
	Life        uint32 // as in Joined
}

// Accused is an accusation: the accuser suspects the subject at that incarnation. It is
// produced by the tap for every suspect message that passes, in either direction. It
// counts for a held member when the incarnation is not lower than the one known: the
// first one makes the member suspect, further accusers are kept as evidence. This node
// itself never becomes suspect here: that accusation goes to the journal alone.
type Accused struct {
	Subject     string
	Incarnation uint32
	Accuser     string
	Source      Source // SourceInbound, or SourceOutbound for this node's own and relayed ones
}

// Refuted says that the tap saw an alive message about the subject. When its incarnation
// is higher than the one known, a member that the engine still holds is alive again, or on
// probation, be it suspect or gone here. One that the engine has given up comes back
// through [Joined] alone.
type Refuted struct {
	Subject     string
	Incarnation uint32
}

// EngineFailed says that the engine declared the member failed (memberlist's NotifyLeave
// with the state dead). The accusers collected so far are its evidence. With Config.Verdicts
// that may be held back: subscribers see a suspect, which may still refute.
type EngineFailed struct {
	Name        string
	Incarnation uint32 // 0 when not known
}

// EngineLeft says that the member left gracefully (memberlist's NotifyLeave with the
// state left). It is the only input that takes this node itself out.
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

// Record is one node's memory of a failed, left or pruned member. [Core.Records] produces
// it, the user state of a push/pull carries it, and it is an input at the receiver. It
// never changes a member that is held here, unless that is one whose failure is held back and who has left; it fills in unknown ones, so that a
// newcomer's table equals everybody's, and merges into failed and left ones.
//
// It is ignored in the last sixteenth of the receiver's retention for its state, and not
// handed out then either: otherwise two nodes whose clocks of the same failure differ by
// seconds would teach each other again and again what one of them has just forgotten.
type Record struct {
	Name        string
	Addr        netip.AddrPort // without one, address and tags that are known here stay
	Tags        map[string]string
	Incarnation uint32
	State       State         // Failed or Left
	Age         time.Duration // how long ago it entered State, or was pruned; ages need no common clock
	ForcedOut   bool
	Pruned      bool
	By          string // the node that told it, set by the receiver; empty in what Core.Records returns
}

// Conflict says that two nodes use one name (memberlist's NotifyConflict): Ours is the
// address the engine keeps, Theirs the one it refused. Reported at most once a minute a name.
type Conflict struct {
	Name         string
	Ours, Theirs netip.AddrPort
	// Moved tells that both are the same process: the news that it left the one address have yet to come, so nobody is told of two nodes.
	Moved bool
}

// Findings are what is known about one accusation, as nodes tell each other.
type Findings struct {
	Subject     string
	Incarnation uint32        // at which it is accused
	Witnesses   []string      // whom it did not answer though their controls did, in order of arrival, at most 16, maybe none
	Asked       []bool        // Deprecated: it is ignored.
	Refused     []bool        // of each of them, whether the subject's machine refused what it sent; missing ones are false
	Age         time.Duration // how long ago the subject was first accused
	Hearers     []string      // where packets of it still arrive, in order of arrival, at most 4
	Before      time.Duration // how long before the accusation a packet of it arrived anywhere; negative = not known
	Asker       string        // the member that tells this because it lacks a quorum and wants to hear of one; mostly nobody

	AcceptedFrom  string        // the member whose connection the subject's host accepted last (see [Accepted]); empty = none
	AcceptedAfter time.Duration // how long after the accusation that was
}

// Testified says what another node knows about an accusation. Of its witnesses those count that are held
// here and that this node, too, would have chosen, or nearly so. One that does is an accusation as
// well. While packets of the subject still arrive at somebody, a verdict waits as long as the engine would; and it waits until nobody has
// heard of the subject for Verdicts.Silence. When enough witnesses for a quorum were refused it waits for Verdicts.Restart, and for nothing else.
// Without Config.Verdicts all of it is ignored.
type Testified struct{ Findings }

// Probed is the outcome of a [Probe]. One that nobody waits for any more is ignored.
type Probed struct {
	Subject          string
	Incarnation      uint32 // of the Probe
	Answered         bool   // the subject did
	ControlsAsked    int
	ControlsAnswered int
	Last             bool // of the Probe
	Early            bool // the look goes on, and its outcome follows; the subject has not answered yet
	Refused          bool // the subject's machine refused a packet: it is up, and the subject does not run there
}

// Deaf says that at least half of the controls were silent, so that the fault may be this node's own.
func (p Probed) Deaf() bool { return p.ControlsAsked > 0 && 2*p.ControlsAnswered <= p.ControlsAsked }

// Heard says that a packet of an accused member arrived at this node. It counts as in [Testified]. Without Config.Verdicts, and
// about members that are no suspects, it is ignored.
type Heard struct {
	Subject string
	At      time.Time // zero = now
}

// Health is the engine's score of this node's own health (memberlist's GetHealthScore):
// 0 is good, every unit makes the node probe that much more slowly.
type Health struct{ Score int }

// Slow says whether this node reads its packets later than the probe timeout, which makes it degraded.
type Slow struct{ Slow bool }

// Tick says that nothing happened but time. It is due at [Core.NextWake].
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

// Effect is something the owner of the core has to do or to pass on. The set is sealed:
// the effects are the struct types of this package that say so.
type Effect interface{ effect() }

// Changed asks the owner to tell subscribers about a change.
type Changed struct{ Change }

// Probe asks the owner to probe the subject, and at the same moment the controls, directly, to report with an early [Probed] if the subject has
// not answered after a while, and to report the outcome with another.
// At most 16 that need most controls and 64 others are
// under way at a time, and as many as 64 of each that wait; one whose outcome does not come within Wait and six probe intervals is given up.
type Probe struct {
	Subject     Target
	Incarnation uint32
	Controls    []Target      // at most Verdicts.Controls, or this node if no other is left
	AnyControl  bool          // the controls only rule out this node's own outage: Probed counts them as one
	Last        bool          // it decides what this node tells; Probed has to repeat it
	Wait        time.Duration // for how long after Verdicts.ProbeTimeout an answer of the subject still counts
	Connect     bool          // also open a TCP connection to the subject, and report [Accepted] if it gets no reply
}

// Listen asks the owner whether a packet of the subject has arrived lately, to be told with [Heard].
type Listen struct{ Subject Target }

// Testify asks the owner to send findings to the members in To. Unless Quietly is set, it also gossips them, in place
// of its earlier message about the subject.
type Testify struct {
	Findings          // the owner's to keep
	To       []Target // at most 20; the owner's to keep
	Quietly  bool     // to those alone
}

// Summon asks the owner to send this node's accusation of the subject directly to its witnesses, or to the subject so that it refutes. The owner may
// leave it out: that costs time.
type Summon struct {
	Subject     string
	Incarnation uint32
	To          []Target // at most 16; the owner's to keep
}

// Refute asks the owner to let the engine refute that this node was accused at that incarnation,
// for a testimony does not pass through the engine.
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

// Reconcile asks the owner to exchange state with the subject. It answers this node though it is accused or
// reported failed, and no refutation has come: either gossip of it has missed this node, or the subject has not heard
// of the accusation. At most one is asked for a subject in a patience; the owner may leave one out.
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
