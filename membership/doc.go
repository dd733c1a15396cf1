// Package membership is what one node knows about the members of its cluster, and
// the rules by which it comes to know it: the table, SWIM's merge rules, the journal
// and the node's own condition.
//
// It is a state machine and nothing else. [Core.Step] takes the time and one [Input]
// and returns the [Effect] values that follow from it. There is no I/O, no clock, no
// goroutine and no logging here, and the same inputs at the same times always give
// the same effects, so every rule can be tested with a clock in hand and no network.
//
// A [Core] has one owner and is not safe for concurrent use. What it hands out is:
// a [View] is an immutable snapshot that may be kept and shared between goroutines,
// and a [Member], [Change] or [Entry] is a value that shares nothing with the core.
//
// # From an input to a verdict
//
// An input only records what it says: an accusation and its accusers in accusation.go, what witnesses and others know in
// testimony.go, the outcome of this node's own look in look.go. Then Core.settle draws the conclusions, one member at a time, and
// for a suspect they stand in follow and judge, in verdict.go: tell others, look as a witness, pass the verdict. How long a verdict
// waits is Core.patience; who the witnesses are, panel.go; where a member stands, the phases in member.go. The rules state facts;
// the sentences that people read stand in internal/reason.
//
// # Who decides what
//
// With [Config.Verdicts], as agents have them, this node decides who has failed:
//
//   - A quorum of witnesses and its own look make a member failed, mostly before the engine (memberlist) does: judge, in verdict.go.
//   - What the engine reports without that ([EngineFailed]) is held back at first: heldback.go.
//   - Who comes back and soon fails again, or hardly answers, stays failed on probation, though the engine holds it: past.go, unreliable.go.
//
// Without Verdicts, or with two members and no sign of a stall, the engine's word is taken as it comes. So is always that a member left
// ([EngineLeft]) and, but for probation, that it joined ([Joined]). A node that most others do not answer shows them as failed in the end:
// rollcall.go.
//
// What the tap overhears of the engine's gossip ([Accused], [Refuted]) makes a member suspect or alive; it makes none failed, and brings
// back only those that the engine has not given up: refutation.go. What other nodes remember of failed and left members ([Record]) fills
// the gaps and never touches a member that the engine holds here. See [Merge] for the table.
//
// # Bounds
//
// Every list is bounded: members (Config.MaxMembers), the journal (per member and in
// all), the evidence about one member, remembered prunes, and the length of names and
// tags. No flood of inputs makes a core grow beyond these; what was refused is counted
// by [Core.Ignored].
package membership
