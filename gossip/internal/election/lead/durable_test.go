package lead

import (
	"fmt"
	"testing"
	"time"
)

// quorum is a group of voters on a network without delay.
type quorum struct {
	t      *testing.T
	now    time.Duration
	voters map[string]*Voter
	disks  map[string][]byte

	maxMessage int // larger Raft messages are lost; 0: none is
}

func newQuorum(t *testing.T, members ...Member) *quorum {
	q := &quorum{t: t, voters: map[string]*Voter{}, disks: map[string][]byte{}}
	for _, m := range members {
		v, err := NewVoter(0, m.ID)
		noError(t, err)
		noError(t, v.Found(0, Founding{Group: 1, Lease: DefaultLease, Members: members}))
		q.voters[m.Name] = v
	}
	return q
}

// until lets time pass until done reports true.
func (q *quorum) until(what string, done func() bool) {
	q.t.Helper()
	for end := q.now + 10*time.Minute; !done(); q.now += TickEvery {
		if q.now > end {
			q.t.Fatalf("timed out waiting for %s", what)
		}
		for name, v := range q.voters {
			v.Tick()
			out, err := v.Work(q.now, func(state []byte) error { return q.save(name, state) })
			noError(q.t, err)
			for _, o := range out {
				lost := q.maxMessage > 0 && len(o.Letter.Raft) > q.maxMessage
				if to := q.voters[o.To]; to != nil && o.Letter.Raft != nil && !lost {
					noError(q.t, to.Hear(name, &o.Letter))
				}
			}
		}
	}
}

func (q *quorum) save(name string, state []byte) error {
	if len(state) > storeHalf-storeHeader {
		return fmt.Errorf("the state of %s has %d bytes, more than its file holds", name, len(state))
	}
	q.disks[name] = state
	return nil
}

// Voters that are bootstrapped again know no earlier token, so only the wall clock keeps the next one above it.
func TestFencingTokenGrowsAfterAllStateIsLost(t *testing.T) {
	var last uint64
	acquire := func(q *quorum, attempt, wall uint64) {
		t.Helper()
		v := q.voters["n1"]
		q.until("the grant", func() bool {
			v.Ask(q.now, time.Unix(int64(wall), 0), []Claim{{Lead: "db", Node: "client", Number: attempt, Stamp: 1}})
			return v.table.Rows["db"].Number == attempt
		})
		token := v.table.Rows["db"].Term
		if token <= last {
			t.Errorf("token %d follows token %d", token, last)
		}
		last = token
	}
	const wall = 1_800_000_000
	q := newQuorum(t, Member{Name: "n1", ID: 1})
	acquire(q, 1, wall)
	acquire(q, 2, wall-3600) // the clock was set back
	acquire(newQuorum(t, Member{Name: "n1", ID: 3}), 3, wall+60)
}

func TestAReportedReconfigurationSurvivesARestart(t *testing.T) {
	members := []Member{{Name: "n1", ID: 1}, {Name: "n2", ID: 3}}
	q := newQuorum(t, members...)
	noError(t, q.voters["n1"].node.Campaign())
	q.until("n1's first commit", func() bool { return q.voters["n1"].applied > 1 })
	q.voters["n1"].Change(members[:1]) // once: any further entry would save the commit index with it
	q.until("the removal of n2", func() bool {
		s := q.voters["n1"].Standing()
		return len(s.Members) == 1 && !s.Joint
	})
	restarted, err := OpenVoter(q.now, q.disks["n1"])
	noError(t, err)
	q.voters = map[string]*Voter{"n1": restarted}
	q.until("n1 to lead alone", restarted.leads)
}
