// Package membership is the state machine of the failure detector: one node's member table, SWIM's merge rules, the
// journal and the node's own condition.
//
// [Core.Step] takes the time and one [Input] and returns the resulting [Effect] values. The package has no I/O, clock,
// goroutines or logging. The same inputs at the same times always give the same effects, so every rule can be tested
// without a network.
//
// A [Core] has one owner and is not safe for concurrent use. Its results are: a [View] is an immutable snapshot that
// goroutines may keep and share, and a [Member], [Change] or [Entry] shares no memory with the core.
//
// # Terms
//
//   - An accusation is a claim that a member, the subject, did not answer. The subject refutes it by raising its
//     incarnation number.
//   - Witnesses are members, chosen by hashing, that probe an accused member. At the same time they send control probes
//     to other members, to rule out a fault of their own. A testimony reports that the subject was silent.
//   - A verdict declares a member failed. It needs a quorum of testimonies, a timeout and this node's own final probe.
//   - A member is held while it is alive or suspect, and gone once it has failed or left.
//   - A member on probation runs, but is shown as failed until it has gone unaccused for a while.
//   - In identifiers, "engine" means memberlist, "look" a probe, and "patience" a timeout.
//
// # From an input to a verdict
//
// An input only records a fact: accusations in accusation.go, other nodes' findings in testimony.go, and the results of
// this node's probes in look.go. Core.settle then decides for one member at a time. For a suspect, follow and judge in
// verdict.go share the evidence, probe as a witness and reach the verdict. Core.patience computes the timeout, panel.go
// selects the witnesses, and member.go defines a member's phases. The rules produce structured reasons, which
// internal/reason turns into text.
//
// # Who decides what
//
// With [Config.Verdicts], which agents set, this node decides which members have failed:
//
//   - A quorum of witnesses and this node's own probe make a member failed, usually before memberlist does
//     (verdict.go).
//   - A failure that memberlist reports ([EngineFailed]) without that evidence is held back at first (heldback.go).
//   - A member that flaps or answers few probes stays failed on probation, although memberlist considers it alive
//     (past.go, unreliable.go).
//
// Without Verdicts, or with two members and no sign of a stall, memberlist's failures are accepted as reported. Its
// leaves ([EngineLeft]) are always accepted, and so are its joins ([Joined]) except for probation. A node that gets no
// answer from most members eventually shows them as failed (rollcall.go).
//
// The tap is the owner's reader of memberlist's gossip. Its inputs ([Accused], [Refuted]) make a member suspect or
// alive. They never make one failed, and they revive only members that memberlist has not declared dead
// (refutation.go). Other nodes' records of failed and left members ([Record]) fill gaps, and never change a member that
// memberlist considers alive here. [Merge] has the table of rules.
//
// # Bounds
//
// Every list is bounded: the members (Config.MaxMembers), the journal (per member and in total), the evidence about one
// member, pruned names, and the length of names and tags. No flood of inputs makes a core exceed these bounds.
// [Core.Ignored] counts rejected inputs.
package membership
