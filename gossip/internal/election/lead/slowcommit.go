package lead

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// commitWatch moves Raft leadership away from a voter whose commits are slow, whatever the reason. Such a leader cannot
// tell whether the cause is its own. So it offers the leadership to a follower, which rehearses a commit: it saves,
// and has the other voters save and respond. The follower campaigns only if a majority took half the leader's time.
type commitWatch struct {
	index     uint64 // of the entry that is being timed; 0: none
	began     time.Duration
	lag       time.Duration // the total time of recent slow commits
	nextOffer time.Duration
}

// rehearsal is a follower's test of how fast its own commits would be.
type rehearsal struct {
	offer    *pb.Message // nil: none is in progress
	request  uint64
	deadline time.Duration
	saved    map[uint64]bool // the voters that have responded
}

// slowCommit leaves room for the answer, which takes the same slow path, within lateAfter.
func (v *Voter) slowCommit() time.Duration { return min(v.table.Lease, v.shortestLease()) / 12 }

// timeCommits returns an offer of the leadership if commits have been slow for some time.
func (v *Voter) timeCommits(now time.Duration) (offer []Out) {
	w := &v.commits
	if !v.leads() {
		*w = commitWatch{}
		return nil
	}
	if w.index != 0 {
		took, slow := now-w.began, v.slowCommit()
		if took > slow && w.lag+took > 4*slow && now >= w.nextOffer && v.disk.ticks >= v.disk.nextTransfer {
			w.nextOffer, offer = now+6*slow, v.offerLeadership(took/4, took/2) // a commit takes two saves
		}
		switch {
		case v.applied < w.index:
			return offer
		case took > slow:
			w.lag = min(w.lag+took, 4*slow)
		default:
			w.lag /= 2
		}
	}
	w.index = 0
	if last, _ := v.log.LastIndex(); last > v.applied {
		w.index, w.began = last, now
	}
	return offer
}

func (v *Voter) rehearse(offer *pb.Message, within time.Duration) {
	v.rehearsal = rehearsal{offer, (v.id + uint64(v.now)) | 1, v.now + within, map[uint64]bool{v.id: true}}
	v.unsaved = true
	for _, m := range v.table.Members {
		if m.ID != v.id && m.ID != offer.GetFrom() {
			v.out = append(v.out, Out{m.Name, Letter{Ask: v.rehearsal.request, Within: within}})
		}
	}
}

// HearRehearsal handles the requests and responses of a rehearsal. Call it with each letter, before Hear.
func (v *Voter) HearRehearsal(now time.Duration, l *Letter) {
	if v.now = now; l.Ask != 0 && l.Within > 0 {
		v.unsaved = true // the response waits for the disk
	}
	r := &v.rehearsal
	if r.offer == nil || l.Reply != r.request || now > r.deadline {
		return
	}
	if l.Standing != nil && hasID(v.table.Members, l.Standing.ID) {
		r.saved[l.Standing.ID] = true
	}
	if len(r.saved) > len(v.table.Members)/2 {
		_ = v.node.Step(r.offer) // ignored if the term has changed
		r.offer = nil
	}
}
