package lead

import (
	"slices"
	"time"

	"heartbeat/gossip/internal/base/pack"
)

// A leader that fences says so in its claims until it has finished. If it loses the lead before that, its successor
// inherits the nodes that it had to fence. None of this bears on the lease.
//
// A leader that does not fence passes on all its predecessors. That begins with a lead's first leader that fences, or
// turning fencing on would power off every host that has ever crashed with the lead.

// Limits of backlogs. Further nodes are replaced by one unknown node.
const (
	MaxBacklog      = 16      // nodes per lead
	maxBacklogBytes = 8 << 10 // of all leads together
)

// Names is an encoded list of node names, which keeps a Row comparable. An empty name stands for an unknown node.
type Names string

// List decodes the names.
func (n Names) List() (names []string) {
	if n != "" && pack.Decode([]byte(n), &names) != nil {
		return []string{""}
	}
	return names
}

// Unfenced reports whether the holder before Node released the lead without having fenced an unknown leader.
func (r Row) Unfenced() bool { return r.Clean && r.Previous == "" }

// due returns the nodes that the row's holder has to fence, oldest first.
func (r Row) due() []string {
	nodes := r.Backlog.List()
	if (r.Clean && !r.Unfenced()) || r.Previous == r.Node || slices.Contains(nodes, r.Previous) {
		return nodes
	}
	return append(nodes, r.Previous)
}

// inherit sets a new row's previous leader and the nodes that its holder must fence.
func (t *Table) inherit(lead string, row *Row) {
	old := t.Rows[lead]
	var backlog []string
	row.Previous, row.Clean = old.Node, old.End >= Released
	row.Guarded = row.Fencing || old.Fencing || old.Guarded
	row.Defers = row.Guarded && !row.Fencing
	switch {
	case old.End == Unfenced: // its work never started
		row.Previous, row.Clean, backlog = old.Previous, old.Clean || old.Previous == "", old.Backlog.List()
	case old.Defers, old.Fencing && !row.Clean: // it may have started its work, so it is fenced too unless it released
		backlog = old.due()
	}
	room := maxBacklogBytes + len(old.Backlog)
	for _, r := range t.Rows {
		room -= len(r.Backlog)
	}
	var kept []string
	for _, node := range slices.DeleteFunc(backlog, func(node string) bool { return node == row.Node }) {
		if len(node) > room || len(kept) >= MaxBacklog {
			node = ""
		}
		if !slices.Contains(kept, node) {
			kept, room = append(kept, node), room-len(node)
		}
	}
	if len(kept) > 0 {
		row.Backlog = Names(pack.Encode(kept))
	}
}

// Fenced records that the holder has fenced all its predecessors, and renews at once to report that to the voters.
func (l *Lease) Fenced(now time.Duration) {
	if l.Fencing() {
		l.fenced = l.number
		l.Hurry(now)
	}
}

// Fencing reports whether this attempt has yet to fence its predecessors.
func (l *Lease) Fencing() bool { return l.Fence && l.fenced != l.number }
