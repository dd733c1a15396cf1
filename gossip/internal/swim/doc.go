// Package swim is the failure detector: memberlist, the rules of package membership, and the probes and messages that
// connect them. A [Detector] runs alone. Its owner supplies what any memberlist program does (metadata, user messages,
// push/pull state and ack payloads) and learns of changes through [Hooks]. A node does so in gossip/delegate.go.
// Package gossip/memberlist leaves those four channels to another program, so there the detector's messages travel in
// acks that memberlist ignores. Each such difference is a field of [Config].
//
// # From a missed ack to a verdict
//
//  1. A probe gets no ack. memberlist gossips a suspect message, which the tap reads on its way out, or the ring's
//     probe accuses the member itself (probe/routine.go). Either queues membership.Accused in the inbox. On other nodes
//     the tap reads the same message on its way in. Locks: the tap's for an inbound packet, then the inbox's.
//  2. The loop (Detector.run) takes Detector.mu and feeds the inbox to the core. The core marks the member suspect and,
//     on a witness, returns the effect membership.Probe.
//  3. Detector.apply (effects.go) starts the probe in a goroutine, still under mu. The probe (probe/probe.go) pings
//     the suspect and the controls with no lock held, and queues membership.Probed.
//  4. Under mu again, the core returns membership.Testify, and the outbox sends the testimony. Other nodes pass it to
//     Detector.Receive, which queues membership.Testified. memberlist holds no lock during that call.
//  5. When a quorum has testified, every node's core asks for a brief probe (membership.Check). If that is unanswered,
//     the member is unreachable, and Hooks.OnReachability is called under mu.
//  6. When the timeout is near, every node's core asks for a final probe, as in step 3. If that is unanswered too, the
//     core returns membership.Changed with the verdict. Hooks.OnChange gets it under mu.
//
// Every probe and message in these steps is charged to the detector's budget.Scheduler, and so are healing and background
// diagnosis (paced.go). With many suspects, the rounds of a roll replace steps 2 to 6 (roll.go).
//
// # Lock order
//
// Detector.turn, Detector.leaving, memberlist's node lock, Detector.mu, the prober's routes, then the leaf locks
// (inbox, peer table, healer, scheduler and then health, lifetime.opsMu).
// Tap.reading is held while an inbound packet is inspected, and
// only the routes and leaf locks are taken under it. Nothing calls memberlist under mu, except for its health score,
// which has a lock of its own. memberlist's event callbacks run under its node lock, so the detector only queues inputs
// there. A caller that needs a current view drains the inbox itself, under mu, as the loop does.
//
// # Parts
//
// Package tap reads memberlist's packets, peers mirrors its member table, probe sends the node's own probes, outbox
// sends testimonies, isolation finds out whether this node is cut off, and heal repairs partitions and lost gossip.
// Each part declares the methods of Detector that it needs as an interface.
package swim
