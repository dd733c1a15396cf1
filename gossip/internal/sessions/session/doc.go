// Package session has the rules of client sessions. A node owns its clients' sessions and replicates them, so that
// another node can release them if it fails. In identifiers, a page is a shard and a keeper is a replica.
//
// # Rules
//
// A run is one process of an owner. rules_test.go in package sessions tests each rule.
//
//  1. A session with its epoch only moves forward: open, pending, gone. No copy reopens a session that the owner knows
//     to be closed, pending or revoked.
//  2. Copies are kept by owner, run and shard, and versions are compared only within a run. Runs are never merged while
//     the owner can still restore from them: it alone knows which ones its store includes. A new process number only
//     prompts a replica to return its copies. Once the owner is lost, a session in any remaining run is released,
//     unless the owner had said that a later run includes that copy.
//  3. A live owner sends its shards to their current replicas. While it is absent, every node that holds a copy does,
//     and likewise passes on its revocations. A leave waits for all that, within its time limit, and fails if a shard
//     or a revocation has reached no replica.
//  4. A revocation, a forwarded copy and a handover are confirmed only once they are saved, and repeated until then. A
//     revocation expires at the retention, but not within a day. Two deletions need no confirmed save, because the
//     owner is up and has the shard: see keepSurplus and keepReturned. A failing disk does not delay a handover.
//  5. A revocation deletes the owner's copy, so it stays on the releasing node until the release is acknowledged, or
//     both saved and replicated. A node that takes a release from a copy repeats its revocation. A shard whose handover
//     nobody has confirmed goes back to an owner that returns.
//
// # Files
//
//   - table.go has this node's sessions. Only the owner decides when one ends.
//   - queue.go has the releases that this node must deliver. They stay in their shard until they are acknowledged.
//   - shard.go versions both, so that replicas and the disk get only what has changed.
//   - page.go places replicas: an ID hashes to one of 16,384 shards, and each shard has two replicas, whatever its
//     owner. It gets a third if one zone would have all copies.
//   - replicator.go sends changes to the replicas until they acknowledge them.
//   - copies.go is a replica's store of other nodes' sessions. surplus.go decides when it may delete one.
//   - runs.go keeps runs apart. recall.go restores them to an owner that has restarted.
//   - dispute.go resolves a session that two owners claim.
//   - compare.go updates outdated copies while their owner is down, and forward.go fills new replicas.
//   - loss.go decides which sessions are lost with an owner, and which node releases them.
//   - catchup.go asks which sessions other nodes declared lost while this node was cut off.
//   - revoke.go tells a returning owner which of its sessions were released. deposit.go replicates that list.
//   - persist.go converts changes to batches for the disk, and back. codec.go encodes them.
//   - rename.go converts a store that was written under another node name.
//
// The package reads no clock and sends nothing; package sessions does both.
package session
