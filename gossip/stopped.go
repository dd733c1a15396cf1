package gossip

import (
	"context"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// memberlist's leave has no room for a reason. So a node that only stops says that in its gossiped state, and the
// others mark it when both have arrived. A member that stays away is then a problem, like a host that does not survive
// a reboot.

const (
	// rebootTime is how long a stopped member may stay away. Servers with much memory take minutes to boot.
	rebootTime = 5 * time.Minute
	// stopNewsTime is how long after a leave its reason may still arrive, by anti-entropy if gossip has lost it.
	stopNewsTime = time.Minute
)

// AnnounceStop tells the members that the coming Leave is only a stop, as for a reboot. They report the problem
// member_stopped if the node is not back within five minutes. It does nothing on an ephemeral node.
func (n *Node) AnnounceStop() {
	if n.View().Self().Ephemeral() {
		return
	}
	n.stops.Store(true)
	n.boards.DescribeStop(n.detector.Context())
}

func (n *Node) noteLeave(change membership.Change) {
	if m := change.Member; m.State == membership.Left && !m.Local && !m.Ephemeral() {
		n.lastLeave.Store(new(time.Now()))
		n.marking.WakeUp()
	}
}

// markStops tells the core which of the members that have left are expected back.
func (n *Node) markStops(ctx context.Context) (pause time.Duration, idle bool) {
	states := n.Boards()
	for m := range n.View().All() {
		if m.State != membership.Left || m.ForcedOut || m.Incarnation == 0 { // a restored record is newer than its state
			continue
		}
		for _, s := range states.Of(m.Name) {
			if s.Kind != SlotAbout {
				continue
			}
			if about, err := wire.DecodeAbout(s.Body); err == nil && about.Stops != m.Stopped() {
				n.detector.Tell(membership.Expected{Name: m.Name, Back: about.Stops})
			}
		}
	}
	wait.For(ctx, n.cfg.GossipInterval) // many leaves share the next pass
	since := time.Since(*n.lastLeave.Load())
	return since / 2, since > stopNewsTime
}

func isOverdue(view *membership.View, m membership.Member) bool {
	return m.Stopped() && view.At().Sub(m.Since) >= rebootTime
}
