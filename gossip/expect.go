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
func (n *Node) Expect(members []membership.Member, asOf time.Time) (done <-chan struct{}) {
	return n.joins.Expect(members, asOf)
}

// StableView identifies the members among which this node counts its majority. Save it with the list for Expect.
func (n *Node) StableView() []uint32 { return n.joins.StableView() }

// ExpectStableView follows Expect with the StableView of the last run. Without it, nodes that restart on the smaller
// side of a partition take that side for the whole cluster.
func (n *Node) ExpectStableView(view []uint32) { n.joins.ExpectStableView(view) }

// Departures identifies the process of each member that has left or was pruned. Save it with the list for Expect.
func (n *Node) Departures() map[string]uint32 { return n.detector.Departures() }

// ExpectDepartures follows Expect with the Departures of the last run. Without it, a node that was paused while all
// others restarted revives the members that left, failed or were pruned meanwhile.
func (n *Node) ExpectDepartures(processes map[string]uint32) { n.joins.ExpectDepartures(processes) }

// RestartWaitIsOver reports whether the node has run for the 30 probe intervals that a restarted one waits for its
// cluster. A former member that is still alone should then serve what it can verify, as an isolated one does.
func (n *Node) RestartWaitIsOver() bool { return n.joins.RestartWaitIsOver() }

// JoinHistory is what a node's joins have shown, and a restart must not erase. It can be saved as JSON.
type JoinHistory = joining.JoinHistory

// JoinHistory returns the value to save for ExpectJoinHistory.
func (n *Node) JoinHistory() JoinHistory { return n.joins.JoinHistory() }

// ExpectJoinHistory gives the node the JoinHistory of its last run, before it joins. Without it, a restart makes new
// nodes that have met only each other rotate their key alone, and makes a refused clone keep a member's name.
func (n *Node) ExpectJoinHistory(h JoinHistory) { n.joins.ExpectJoinHistory(h) }
