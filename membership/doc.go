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
//   - Suspicion, begun by an "accusation": if they get no ack either, the target is suspect (suspectNode):
//     swim/probe/routine.go accuses, and suspicion.go records it.
//   - Dissemination, or "gossip": each node repeats the accusation to a few others (gossip). Evidence also travels
//     directly: dissemination.go.
//   - Refutation: a suspect that runs raises its incarnation number, which ends the suspicion (refute): refutation.go.
//   - Confirmation, or "verdict": a suspect that does not is declared failed (deadNode): verdict.go.
//
// testdata/cluster/swim.txt shows these steps among three cores, message by message.
//
// # Other terms
//
//   - The subject is the member that a probe or a message is about.
//   - Witnesses are members, chosen by hashing, that probe a suspect; together they are its panel. They also send
//     control probes to other members, to rule out a fault of their own. A testimony reports a silent subject.
//   - The owner is the program that feeds the core and executes its effects: swim.Detector.
//   - A member is held while it is alive or suspect, and gone once it has failed or left.
//   - A failure is held back while memberlist has declared the member dead, and this node still shows it as suspect
//     (rule 9). The type hold and [EntryHeld] have this second meaning.
//   - A member on probation runs, but is shown as failed until it has gone unaccused for a while.
//   - A trial is a scenario of "make compare" (scripts/compare/trials.go). Comments name the trial, or the file in
//     scripts/scenarios, that a value is there for. Not every value has been varied on its own.
//   - In identifiers, "engine" means memberlist, and "patience" a timeout.
//
// # Rules
//
// Code and tests cite these numbers. docs/reference/detector.md has the full text. The core decides each member's
// state. Its owner decides whom to probe routinely and when to accuse, so rules 1, 2, 13 and 15 are partly or wholly
// outside this package.
//
//  1. A node accuses a member that misses its probe: swim/probe/routine.go. A running member refutes: refutation.go.
//  2. An answer on any path counts, whether direct, through a relay or by TCP: swim/probe/probe.go, probe_relays.go.
//  3. Witnesses probe a suspect, and testify if it is silent while their controls answer: witnesses.go, probe.go.
//  4. A quorum of testimonies and the node's own unanswered probe make a suspect unreachable: quorum.go.
//  5. Accusations and refutations also travel directly, in case gossip misses a node: dissemination.go.
//  6. The evidence selects the timeout, which differs for a crash, a silent host and a stall: verdict_timeout.go.
//  7. Only a quorum of refused pings shows a crash, because a firewall can refuse one path: quorum.go.
//  8. A verdict needs the quorum, the timeout and an unanswered final probe: verdict.go.
//  9. Without a quorum, memberlist's report applies once this node's probes confirm it: memberlist_heldback.go.
//  10. A node that cannot reach most members reports itself in the minority, or isolated: majority_condition.go.
//     Only the majority admits newcomers and removes failed members: majority_admission.go, majority_removal.go.
//     Whether its side may act is one value: majority.go.
//  11. A member that answers few of its witnesses' pings goes on probation: probation_loss.go.
//  12. A member that fails again soon after its return comes back on probation: probation_flapping.go.
//  13. One budget bounds all probes and messages: gossip/internal/base/budget.
//  14. Six suspects at once are one event, which the rounds of a gossiped roll decide: mass.go, mass_round.go.
//  15. A node that finds itself slow sends less and waits longer: gossip/internal/base/health.
//  16. A member that is known only from a list that may be outdated is probed at once: outdated.go.
//
// # From an input to a verdict
//
// An input records a fact, and may make a member suspect: other nodes' reports in suspicion.go, and this node's probes
// in probe.go. Core.settle (core_settle.go) then handles one member at a time. For a suspect, witnesses.go selects the
// witnesses, quorum.go counts their testimonies, verdict_timeout.go turns the evidence into a deadline,
// dissemination.go passes it on, and verdict.go says unreachable or failed. member.go defines a member's phases. The
// rules produce structured reasons, which internal/reason turns into text.
//
// The other files have the prefix of their mechanism:
//
//   - core_*: inputs, effects and the table.
//   - memberlist*: memberlist's reports of joins, leaves and failures.
//   - merge_*: other nodes' records and digests.
//   - mass_*: the rounds that take the place of the witnesses in a mass failure.
//   - probation_*: members that run, but are listed as failed.
//   - majority_*: the last stable view, and whether this node's side has most of it.
//   - outdated*: news from a node that has slept.
//   - member_*: the public types of a member.
//   - journal_*: the records, changes and counters that operators see.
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
// memberlist considers alive here. merge.go has the table of rules.
//
// # Bounds
//
// Every list is bounded: the members (Config.MaxMembers), the journal (per member and in total), the evidence about one
// member, pruned names, and the length of names and tags. No flood of inputs makes a core exceed these bounds.
// [Core.Ignored] counts rejected inputs.
package membership
