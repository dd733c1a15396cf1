package lead

import (
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
)

// deliver exchanges messages until there are no more. No time passes, so no election times out.
func (q *quorum) deliver(lost func(Out) bool) {
	for busy := true; busy; {
		busy = false
		for _, name := range sortedKeys(q.voters) {
			out, err := q.voters[name].Work(q.now, func(state []byte) error { return q.save(name, state) })
			noError(q.t, err)
			for _, o := range slices.DeleteFunc(out, lost) {
				if to := q.voters[o.To]; to != nil && o.Letter.Raft != nil {
					noError(q.t, to.Hear(name, &o.Letter))
					busy = true
				}
			}
		}
	}
}

func TestOfferNeedsNoElectionTimeout(t *testing.T) {
	for _, tt := range []struct{ name, lacksEntry, want string }{
		{"equal logs", "", "n2"},
		{"the successor is behind", "n2", "n3"},
		{"the other follower is behind", "n3", "n2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			q := newQuorum(t, Member{Name: "n1", ID: 1}, Member{Name: "n2", ID: 3}, Member{Name: "n3", ID: 5})
			v := q.voters["n1"]
			noError(t, v.node.Campaign())
			q.until("the first lease to pass", func() bool { return q.now > 2*DefaultLease })
			v.Ask(q.now, time.Unix(1, 0), []Claim{{Lead: "db", Node: "client", Number: 1, Stamp: 1}})
			q.deliver(func(o Out) bool { return o.To == tt.lacksEntry })
			offer := v.Saving(DefaultLease)
			if len(offer) != 1 || offer[0].To != "n2" {
				t.Fatalf("the offers are %+v, want one to n2", offer)
			}
			noError(t, q.voters["n2"].Hear("n1", &offer[0].Letter))
			delete(q.voters, "n1") // all that it sends waits for its disk
			q.deliver(func(Out) bool { return false })
			if !q.voters[tt.want].leads() {
				t.Errorf("%s is not the Raft leader", tt.want)
			}
		})
	}
}

func TestRefusalAmongFiveVotersStartsNoElection(t *testing.T) {
	q := newQuorum(t, Member{Name: "n1", ID: 1}, Member{Name: "n2", ID: 3}, Member{Name: "n3", ID: 5},
		Member{Name: "n4", ID: 7}, Member{Name: "n5", ID: 9})
	v, ahead := q.voters["n1"], q.voters["n3"]
	noError(t, v.node.Campaign())
	q.until("the first lease to pass", func() bool { return q.now > 2*DefaultLease })
	v.Ask(q.now, time.Unix(1, 0), []Claim{{Lead: "db", Node: "client", Number: 1, Stamp: 1}})
	q.deliver(func(o Out) bool { return o.To != "n3" })
	noError(t, q.voters["n2"].Hear("n1", &v.Saving(DefaultLease)[0].Letter))
	delete(q.voters, "n1")
	q.deliver(func(o Out) bool { return o.To == "n2" }) // the votes for it are slow
	if s := ahead.node.BasicStatus(); s.RaftState != raft.StateFollower || s.GetTerm() != v.office+1 {
		t.Errorf("n3 is in state %v and term %d, want a follower in the successor's term", s.RaftState, s.GetTerm())
	}
}
