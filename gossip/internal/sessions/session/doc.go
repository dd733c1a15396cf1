// Package session keeps the sessions of clients: those of a node's own, and copies of others' so that somebody is told when a node dies with its clients.
//
//   - table.go has the sessions of this node, which alone decides when one ends.
//   - queue.go has the releases that this node must deliver. They stay in their shard until they are acknowledged.
//   - shard.go versions both, so that replicas and the disk get only what has changed.
//   - page.go says who keeps copies: an id falls into one of 16,384 pages, and each page has two keepers, whoever the owner is.
//   - copies.go is what a keeper has of others.
//   - recall.go returns it to an owner that has restarted.
//   - dispute.go settles who has a client that two owners have told of.
//   - loss.go says what is lost with an owner, and who is to release it.
//   - catchup.go asks what others have told lost while this node was cut off.
//   - revoke.go tells an owner that returns which of its sessions were released.
//   - persist.go turns changes into batches for the disk, and back. codec.go encodes them.
//   - told.go brings changes to keepers until they have them.
//
// Nothing here reads a clock or sends anything: package sessions does both.
package session
