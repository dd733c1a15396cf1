// Package isolation finds out when a node is cut off from its cluster: that the others do not answer it (roll.go), and that they do not reach it at the address that it
// tells them (address.go).
package isolation

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/membership"
)

// Node is what is done by way of the node. Once that is being closed none of it begins, and what is under way ends soon.
type Node interface {
	// Others are the members that are up, alive or suspect, but for the node itself.
	Others() []membership.Member
	// Holds says whether the engine holds the member still.
	Holds(name string) bool
	// Answers says whether the member answers one of a few pings, however late, within patience. It says so as well when nobody can tell,
	// because this process stood still meanwhile or the node is being closed.
	Answers(m membership.Member, patience time.Duration) bool
	// AskForPings asks the members there to ping this node at its address, and tells who did: Nobody stands for one that got no answer.
	AskForPings(members []netip.AddrPort, within time.Duration, tell func(peers.Answer))
	// Tell tells the node's core.
	Tell(membership.Input)
	// Go runs f in a goroutine that Close awaits, with a context that ends when Close begins. It does not when the node has left or is being closed.
	Go(f func(context.Context)) bool
	// Left says whether the node has left its cluster.
	Left() bool
}

// Contact knows when others answered and pinged a node last. Its methods are safe for concurrent use; none but Unreached waits.
type Contact struct {
	node          Node
	probeInterval time.Duration
	probeTimeout  time.Duration
	noRollCall    bool
	began         time.Time // what moments are counted from: time.Since reads one clock, time.Now two

	answered atomic.Int64 // the time since began
	pinged   atomic.Int64 // likewise
	calling  atomic.Bool  // a roll is being called, or who was silent is asked
	doubted  atomic.Int64 // when one was called for silent controls: the time since began, 0 for never

	again chan struct{} // has room for one: somebody answered after nobody had for a while
}

// New returns the contact of a node that starts now.
func New(node Node, probeInterval, probeTimeout time.Duration) *Contact {
	return &Contact{node: node, probeInterval: probeInterval, probeTimeout: probeTimeout, began: time.Now(), again: make(chan struct{}, 1)}
}

// DisableRollCall leaves it to memberlist to notice that the node is cut off. Call it before the node starts.
func (c *Contact) DisableRollCall() { c.noRollCall = true }

// Answered notes that a member answered a ping, by a packet or by a stream.
func (c *Contact) Answered() {
	if c.endsLull(&c.answered) {
		select {
		case c.again <- struct{}{}:
		default:
		}
	}
}

// Pinged notes that a ping arrived. During a roll call the first one after a lull has a few members asked at once: a node that is frozen
// again and again may send no other ping in the moment for which it is awake.
func (c *Contact) Pinged() {
	if c.endsLull(&c.pinged) && c.calling.Load() {
		c.node.Go(func(ctx context.Context) { c.ask(ctx, random.Some(c.node.Others(), 3), c.probeTimeout) })
	}
}

// lullIntervals is more probe intervals than lie between the answers of a node that reaches a single member, whom the ring has it probe in every second one.
const lullIntervals = 3

// endsLull sets a moment to now, and says whether more time has passed since the last one than probing or late reading explain.
func (c *Contact) endsLull(last *atomic.Int64) bool {
	now := time.Since(c.began)
	return now-time.Duration(last.Swap(int64(now))) >= max(c.patience(), lullIntervals*c.probeInterval)
}

// unanswered is for how long nobody has answered.
func (c *Contact) unanswered() time.Duration {
	return time.Since(c.began) - time.Duration(c.answered.Load())
}

// unpinged is for how long nobody has pinged this node.
func (c *Contact) unpinged() time.Duration {
	return time.Since(c.began) - time.Duration(c.pinged.Load())
}
