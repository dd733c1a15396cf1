// Package session has the rules of client sessions. A node owns its clients' sessions and replicates them, so that
// another node can release them if it fails. In identifiers, a page is a shard and a keeper is a replica.
//
//   - table.go has this node's sessions. Only the owner decides when one ends.
//   - queue.go has the releases that this node must deliver. They stay in their shard until they are acknowledged.
//   - shard.go versions both, so that replicas and the disk get only what has changed.
//   - page.go places replicas: an ID hashes to one of 16,384 shards, and each shard has two replicas, whatever its
//     owner.
//   - replicator.go sends changes to the replicas until they acknowledge them.
//   - copies.go is a replica's store of other nodes' sessions. surplus.go decides when it may delete one.
//   - recall.go restores them to an owner that has restarted.
//   - dispute.go resolves a session that two owners claim.
//   - compare.go updates outdated copies while their owner is down.
//   - loss.go decides which sessions are lost with an owner, and which node releases them.
//   - catchup.go asks which sessions other nodes declared lost while this node was cut off.
//   - revoke.go tells a returning owner which of its sessions were released.
//   - persist.go converts changes to batches for the disk, and back. codec.go encodes them.
//
// The package reads no clock and sends nothing; package sessions does both.
package session
