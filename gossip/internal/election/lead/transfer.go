package lead

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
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

// offerLeadership asks the next follower to campaign if its recent saves took at most maxSave: at once, or if it can
// commit within a time that is not 0.
func (v *Voter) offerLeadership(maxSave, within time.Duration) []Out {
	w, active := &v.disk, v.successors()
	if len(active) == 0 {
		return nil
	}
	to := active[w.attempts%len(active)]
	// A follower saves before it asks for votes. If the next one got an offer meanwhile, they would split the vote.
	saving := int64(min(maxSave, v.slowSave()) / v.Pace())
	w.attempts, w.nextTransfer = w.attempts+1, w.ticks+saving+transferTicks
	term := v.node.BasicStatus().GetTerm()
	b, err := proto.Marshal(&pb.Message{Type: pb.MsgTimeoutNow.Enum(), From: &v.id, To: &to.ID, Term: &term})
	must(err)
	l := v.raftLetter(b)
	l.MaxSave, l.Within, l.heartbeat = maxSave, within, true
	return []Out{{to.Name, l}}
}

func (v *Voter) hearOffer(offer *pb.Message, l *Letter) {
	switch {
	case v.disk.slowerThan(cmp.Or(l.MaxSave, v.slowSave())): // this disk is no better
	case l.Within > 0:
		v.rehearse(offer, l.Within)
	default:
		_ = v.node.Step(offer) // ignored if the term has changed
	}
}

// hearSuccessor handles a request for a vote. An offer does not wait for the successor's log to catch up, so that may
// depose the Raft leader and then lose. Among three voters, it has lost if the other follower refuses, whose log is no
// longer than the old leader's. That follower campaigns at once: an election timeout would use up a short lease. Among
// five voters, the successor may still win, and a second campaign would depose it.
func (v *Voter) hearSuccessor(request *pb.Message) {
	before := v.node.BasicStatus()
	_ = v.node.Step(request)
	after := v.node.BasicStatus()
	followed := before.RaftState == raft.StateFollower && before.Lead != raft.None
	if followed && after.Lead == raft.None && after.GetVote() == raft.None && len(v.table.Members) == 3 {
		_ = v.node.Campaign()
	}
}
