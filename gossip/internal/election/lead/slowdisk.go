package lead

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// diskWatch moves Raft leadership away from a slow disk, for which every renewal in the cluster would wait.
// It counts time in ticks.
type diskWatch struct {
	ticks        int64
	slowUntil    int64            // until then this voter refuses a transfer
	nextTransfer int64            // the earliest next attempt
	attempts     int              // rotates the successor
	heard        map[uint64]int64 // when each member's last message arrived
}

const (
	transferTicks = 3  // between attempts
	activeTicks   = 20 // a follower that was silent for longer is not counted on
)

// Saving reports how long the current save has taken so far. If that is too long, a Raft leader asks a follower to
// take over. The request promises nothing, so it must be sent without waiting for the disk.
//
// RawNode.TransferLeader does not fit: it waits until the follower has entries that are stuck behind this disk, and
// drops proposals meanwhile. Its last step alone, MsgTimeoutNow, just starts an election, which is always safe.
func (v *Voter) Saving(took time.Duration) []Out {
	// A renewal can wait for two saves, and has a third of the lease before the holder's command gets SIGTERM.
	lease := min(v.table.Lease, v.shortestLease())
	if v.fresh() || took < lease/8 {
		return nil
	}
	w := &v.disk
	w.slowUntil = w.ticks + int64(lease/v.Pace())
	if !v.leads() || w.ticks < w.nextTransfer {
		return nil
	}
	return v.offerLeadership(0)
}

// offerLeadership asks the next follower to campaign: at once, or if it can commit within a time that is not 0.
func (v *Voter) offerLeadership(within time.Duration) []Out {
	w, active := &v.disk, v.successors()
	if len(active) == 0 {
		return nil
	}
	to := active[w.attempts%len(active)]
	w.attempts, w.nextTransfer = w.attempts+1, w.ticks+transferTicks
	term := v.node.BasicStatus().GetTerm()
	b, err := proto.Marshal(&pb.Message{Type: pb.MsgTimeoutNow.Enum(), From: &v.id, To: &to.ID, Term: &term})
	must(err)
	l := v.raftLetter(b)
	l.Within, l.heartbeat = within, true
	return []Out{{to.Name, l}}
}
