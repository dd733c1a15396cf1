package lead

import (
	"cmp"
	"slices"
)

// successors returns the followers that can take over Raft leadership.
func (v *Voter) successors() (active []Member) {
	for _, m := range v.table.Members {
		if at, ok := v.disk.heard[m.ID]; ok && v.disk.ticks-at <= activeTicks {
			active = append(active, m)
		}
	}
	if len(active) <= len(v.table.Members)/2 {
		return nil // a successor would need this voter too
	}
	return active
}

// Resign starts to transfer Raft leadership to the follower with the longest log. It returns false if this voter is not
// the Raft leader, or has no successor.
func (v *Voter) Resign() bool {
	successors := v.successors()
	if !v.leads() || len(successors) == 0 {
		return false
	}
	progress := v.node.Status().Progress
	best := slices.MaxFunc(successors, func(a, b Member) int {
		return cmp.Or(cmp.Compare(progress[a.ID].Match, progress[b.ID].Match), cmp.Compare(v.heardAt[a.ID], v.heardAt[b.ID]))
	})
	v.node.TransferLeader(best.ID)
	return true
}
