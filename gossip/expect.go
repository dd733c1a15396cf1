package gossip

import (
	"time"

	"heartbeat/gossip/internal/joining"
	"heartbeat/membership"
)

// Expect gives the node the member list of its last run, which was current at asOf. Without it, a cluster whose nodes
// all restart forgets the hosts that stay down.
//
// The node reports absent members as the problem member_missing until about 30 probe intervals after it has met
// another member. Then it records them as failed, or as left if they had left, and closes the returned channel. It
// ignores the list if the others may have forgotten a leave since asOf, or if it has joined a cluster with none of its
// members, unless the seeds given to Rejoin still have the address of one.
//
// Deprecated: Use [Node.Resume].
func (n *Node) Expect(members []membership.Member, asOf time.Time) (done <-chan struct{}) {
	return n.joins.Expect(members, asOf)
}

// StableView identifies the members among which this node counts its majority. Save it with the list for Expect.
//
// Deprecated: Use [Node.Checkpoint].
func (n *Node) StableView() []uint32 { return n.joins.StableView() }

// ExpectStableView follows Expect with the StableView of the last run. Without it, nodes that restart on the smaller
// side of a partition take that side for the whole cluster.
//
// Deprecated: Use [Node.Resume].
func (n *Node) ExpectStableView(view []uint32) { n.joins.ExpectStableView(view) }

// Departures identifies the process of each member that has left or was pruned. Save it with the list for Expect.
//
// Deprecated: Use [Node.Checkpoint].
func (n *Node) Departures() map[string]uint32 { return n.detector.Departures() }

// ExpectDepartures follows Expect with the Departures of the last run. Without it, a node that was paused while all
// others restarted revives the members that left, failed or were pruned meanwhile.
//
// Deprecated: Use [Node.Resume].
func (n *Node) ExpectDepartures(processes map[string]uint32) { n.joins.ExpectDepartures(processes) }

// ExpectJoinHistory gives the node the JoinHistory of its last run, before it joins. Without it, a restart makes new
// nodes that have met only each other rotate their key alone, and makes a refused clone keep a member's name.
//
// Deprecated: Use [Node.Resume].
func (n *Node) ExpectJoinHistory(h JoinHistory) { n.joins.ExpectJoinHistory(h) }

// Stayed stands for a member that may have kept running in the result of LeavesAround.
const Stayed = joining.Stayed

// LeavesAround returns when other members left, relative to a node's own leave, given its views just before and after
// Leave. Save the result for ExpectLeaves.
//
// Deprecated: Use [Node.Checkpoint].
func LeavesAround(before, after *membership.View) map[string]time.Duration {
	return joining.LeavesAround(before, after)
}

// ExpectLeaves precedes ExpectReadmission with the result of LeavesAround. Without it, nodes that have stopped together
// are readmitted only when all of them have returned, instead of most.
//
// Deprecated: Use [Node.Resume].
func (n *Node) ExpectLeaves(leaves map[string]time.Duration) { n.joins.ExpectLeaves(leaves) }

// ExpectReadmission follows ExpectStableView if the last run has left the cluster, or still awaited its readmission.
// Call it before the node joins. The node then counts toward no majority until it reaches most of the members that
// stayed, or all that can know of its leave. unaware names the members that had failed before that leave. Save the
// members just before Leave, or nodes that leave together each take the others for gone.
//
// Without it, nodes that leave and start again beyond a partition form a second majority.
//
// Deprecated: Use [Node.Resume].
func (n *Node) ExpectReadmission(unaware []string) { n.joins.ExpectReadmission(unaware) }
