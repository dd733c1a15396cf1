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
// # Where SWIM is
//
// These are the steps of the SWIM paper, with our words for them. Paths that begin with swim/ are below
// gossip/internal, and functions in parentheses are memberlist's, in its state.go and net.go.
//
//   - Probe, or "routine probe": a node pings one member per interval. It alternates between memberlist's choice
//     (probeNode) and its successor in a ring: swim/probe/routine.go.
//   - Indirect probe, through "relays": without an ack, it asks three members to ping the target for it
//     (handleIndirectPing): swim/probe/indirect.go.
//   - Suspicion, begun by an "accusation": if they get no ack either, the target is suspect (suspectNode): evidence.go.
//   - Dissemination, or "gossip": each node repeats the accusation to a few others (gossip). Evidence also travels
//     directly: spread.go.
//   - Refutation: a suspect that runs raises its incarnation number, which ends the suspicion (refute): refutation.go.
//   - Confirmation, or "verdict": a suspect that does not is declared failed (deadNode): decide.go.
//
// # Other terms
//
//   - The subject is the member that a probe or a message is about.
//   - Witnesses are members, chosen by hashing, that probe a suspect; together they are its panel. They also send
//     control probes to other members, to rule out a fault of their own. A testimony reports a silent subject.
//   - The owner is the program that feeds the core and executes its effects: swim.Detector.
//   - A member is held while it is alive or suspect, and gone once it has failed or left.
//   - A member on probation runs, but is shown as failed until it has gone unaccused for a while.
//   - In identifiers, "engine" means memberlist, and "patience" a timeout.
//
// # Rules
//
// Code, tests and docs/start/how-it-works.md cite these numbers.
//
//  1. An accusation makes a member suspect, and its refutation makes it alive.
//  2. An answer counts on any path (direct, through relays or by TCP), however late it comes.
//  3. Witnesses probe a suspect. They testify if it is silent, and abstain if most controls are silent too.
//  4. A quorum of testimonies and this node's own probe make a suspect unreachable. Silence needs a majority, and a
//     suspect that shows life gets time to answer.
//  5. A suspect that shows life is sent the accusation, and a stale accusation is answered with the refutation.
//  6. The timeout follows the evidence: the host is silent, the process still sends, or it is stalled.
//  7. A refusal or a handshake speaks only for its path. A quorum of refusals shortens the timeout.
//  8. A verdict needs a quorum, the timeout, and a final probe of this node that has just gone unanswered.
//  9. Without a quorum, memberlist's report of a failure is held back until three probes confirm it.
//  10. A node that most members do not answer reports that, and fails them only after the longest suspicion.
//  11. A quorum of witnesses puts a member on probation if it refutes but answers few pings.
//  12. A member that fails again soon after its return comes back on probation.
//  13. One scheduler, the owner's, bounds the packets and sockets of all this. Congestion lowers the bound.
//  14. Six suspects at once are one event: the rounds of a gossiped roll stand in for witnesses and refutations.
//  15. A probe that was postponed or dropped is no evidence. During congestion, accusations and verdicts wait longer.
//  16. A member that is listed by outdated news is unverified: it is probed, and not gossiped until it answers.
//
// # From an input to a verdict
//
// An input only records a fact: other nodes' reports in evidence.go, and this node's probes in ownprobe.go. Core.settle
// then handles one member at a time. For a suspect, standing.go selects the witnesses and counts their testimonies,
// timeout.go turns the evidence into a deadline, spread.go passes it on, and decide.go says unreachable or failed.
// member.go defines a member's phases. The rules produce structured reasons, which internal/reason turns into text.
// heldback.go has rule 9, and isolation.go rule 10. During a mass failure (mass.go), round.go, roundprobe.go and
// absence.go take the place of the witnesses.
//
// # Who decides what
//
// With [Config.Verdicts], which agents set, this node decides by the rules above which members have failed. Without it,
// memberlist's failures are accepted as reported. Its leaves ([EngineLeft]) are always accepted, and so are its joins
// ([Joined]) except for probation.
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
