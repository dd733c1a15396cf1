package gossip

import (
	"maps"
	"time"

	"heartbeat/gossip/internal/joining"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// readmissionRounds of gossip suffice to send a change of the metadata.
const readmissionRounds = 8

// Stayed stands for a member that may have kept running in the result of LeavesAround.
const Stayed = joining.Stayed

// LeavesAround returns when other members left, relative to a node's own leave, given its views just before and after
// Leave. Save the result for ExpectLeaves.
func LeavesAround(before, after *membership.View) map[string]time.Duration {
	return joining.LeavesAround(before, after)
}

// ExpectLeaves precedes ExpectReadmission with the result of LeavesAround. Without it, nodes that have stopped together
// are readmitted only when all of them have returned, instead of most.
func (n *Node) ExpectLeaves(leaves map[string]time.Duration) { n.joins.ExpectLeaves(leaves) }

// ExpectReadmission follows ExpectStableView if the last run has left the cluster, or still awaited its readmission.
// Call it before the node joins. The node then counts toward no majority until it reaches most of the members that
// stayed, or all that can know of its leave. unaware names the members that had failed before that leave. Save the
// members just before Leave, or nodes that leave together each take the others for gone.
//
// Without it, nodes that leave and start again beyond a partition form a second majority.
func (n *Node) ExpectReadmission(unaware []string) { n.joins.ExpectReadmission(unaware) }

// AwaitsReadmission reports whether the next run needs ExpectReadmission even if this one does not leave.
func (n *Node) AwaitsReadmission() bool { return n.tags.Load().returning != membership.Readmitted }

// advertiseReadmission does nothing once the node leaves, so that its next run finds the step that the others know.
func (n *Node) advertiseReadmission(step membership.Readmission) {
	n.turn.Lock()
	defer n.turn.Unlock()
	before := n.tags.Load()
	if before.returning == step || n.detector.Left() {
		return
	}
	tags, _ := n.encodeTags(before.tags, step) // they have been encoded before
	n.tags.Store(tags)
	_ = n.detector.Announce(readmissionRounds * n.cfg.GossipInterval) // gossip goes on after the timeout
	n.detector.Drain()
}

// encodeTags adds the step of a readmission to the metadata, unless the tags leave no room for it.
func (n *Node) encodeTags(tags map[string]string, returning membership.Readmission) (*localTags, error) {
	meta, err := wire.EncodeMeta(tags, n.life)
	if err != nil {
		return nil, err
	}
	if returning != membership.Readmitted {
		marked := map[string]string{membership.TagReturning: returning.Tag()}
		maps.Copy(marked, tags)
		fuller, _ := wire.EncodeMeta(marked, n.life)
		if _, life, _ := wire.DecodeMeta(fuller); life == n.life {
			meta = fuller
		}
	}
	return &localTags{tags: tags, meta: meta, returning: returning}, nil
}
