package lead

import (
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/simulator/testtier"
)

// largeRequest returns as many claims as a message holds, with long names.
func largeRequest(stamp int64) (claims []Claim) {
	for i := range MaxClaims {
		name := fmt.Sprintf("%0*d", MaxName, i)
		node := strings.Repeat("n", 128)
		claims = append(claims, Claim{Lead: name, Node: node, Number: 1, Stamp: stamp, To: node})
	}
	return claims
}

// twoOfThree returns a group whose third voter is gone, and its Raft leader, once that may grant leads.
func twoOfThree(t *testing.T) (*quorum, *Voter) {
	q := newQuorum(t, Member{Name: "n1", ID: 1}, Member{Name: "n2", ID: 3}, Member{Name: "n3", ID: 5})
	delete(q.voters, "n3")
	v := q.voters["n1"]
	noError(t, v.node.Campaign())
	q.until("the first lease to pass", func() bool { return q.now > 2*DefaultLease })
	return q, v
}

func (q *quorum) grants(lead string) {
	q.t.Helper()
	q.until("a grant of "+lead, func() bool {
		for _, v := range q.voters {
			v.Ask(q.now, time.Unix(1, 0), []Claim{{Lead: lead, Node: "client", Number: 1, Stamp: 1}})
		}
		return q.voters["n1"].table.Rows[lead].Number == 1
	})
}

func TestLogIsBoundedWhileOnlyHeartbeatsArrive(t *testing.T) {
	for _, tt := range []struct {
		name           string
		requests       int // per tick
		ticks, termLen int
	}{
		{"one term", 1, 100, 1000},
		{"bursts", 60, 5, 1000},
		{"many terms", 1, 300, 10},
	} {
		t.Run(tt.name, func(t *testing.T) {
			q, v := twoOfThree(t)
			q.maxMessage = 1200
			ticks, stamp := 0, int64(0)
			q.until("the end of the fault", func() bool {
				for range tt.requests {
					stamp++
					v.Ask(q.now, time.Unix(1, 0), largeRequest(stamp))
				}
				ticks++
				if ticks%tt.termLen == 0 {
					restarted, err := OpenVoter(0, q.disks["n1"])
					noError(t, err)
					v, q.voters["n1"] = restarted, restarted
					noError(t, q.voters["n2"].node.ForgetLeader())
					noError(t, v.node.Campaign())
				}
				return ticks == tt.ticks
			})
			if size := len(q.disks["n1"]); size < maxBacklog || size > 2*maxBacklog {
				t.Errorf("the leader's state has %d bytes, want a full backlog of %d", size, maxBacklog)
			}
			q.maxMessage = 0
			q.grants("db")
		})
	}
}

func TestLargeEntriesCauseEarlySnapshots(t *testing.T) {
	q, v := twoOfThree(t)
	for range 3 * keep {
		before := v.applied
		noError(t, v.node.Propose(pack.Encode(largeRequest(1))))
		q.until("the commit", func() bool { return v.applied > before })
		for name, state := range q.disks {
			if len(state) > storeHalf/2 {
				t.Fatalf("the state of %s has %d bytes", name, len(state))
			}
		}
	}
}

// Releases up to 0.5.0 had no limit on the backlog.
func TestVoterWithAFullFileRecovers(t *testing.T) {
	testtier.System(t)
	q, v := twoOfThree(t)
	q.grants("before")
	fits := func() bool { return q.save("n1", v.encode()) == nil }
	last, _ := v.log.LastIndex()
	term, _ := v.log.Term(last)
	for _, data := range [][]byte{pack.Encode(largeRequest(1)), pack.Encode(largeRequest(1)[:1]), nil} {
		for { // an entry that does not fit is overwritten by the next
			noError(t, v.log.Append([]*pb.Entry{{Index: new(last + 1), Term: &term, Data: data}}))
			if !fits() {
				break
			}
			last++
		}
	}
	restarted, err := OpenVoter(q.now, q.disks["n1"])
	noError(t, err)
	q.voters["n1"] = restarted
	q.grants("after")
}

// Each candidate retries ten times while nothing commits, and two followers forward each retry.
func TestRetriesDoNotMultiplyEntries(t *testing.T) {
	for _, held := range []bool{false, true} {
		q, v := twoOfThree(t)
		if held {
			q.grants("db")
			q.until("the last commit", func() bool { return v.backlog() == 0 })
		}
		row := v.table.Rows["db"]
		const retries = 10
		before := v.node.Status().Progress[v.id].Match
		for stamp := range int64(retries) {
			for range 3 {
				first := Claim{Lead: "db", Node: "client", Number: 1, Stamp: 2 + stamp, Term: row.Term, Seen: row.Stamp}
				v.Ask(q.now, time.Unix(1, 0), []Claim{first})
				rival := Claim{Lead: "db", Node: "rival", Number: 3, Stamp: 2 + stamp}
				answers := v.Ask(q.now, time.Unix(1, 0), []Claim{rival})
				if len(answers) != 1 || answers[0].Cause == "" {
					t.Fatalf("held: %t; the rival is told %+v, want a reason to wait", held, answers)
				}
			}
		}
		q.until("the last commit", func() bool { return v.backlog() == 0 })
		if entries := v.applied - before; entries != retries {
			t.Errorf("held: %t; %d entries, want %d", held, entries, retries)
		}
		if row := v.table.Rows["db"]; row.Node != "client" || row.Stamp != 1+retries {
			t.Errorf("held: %t; the row is %+v, want the client's last retry", held, row)
		}
	}
}

// The claim of a candidate that then dies is lost with its Raft term. It must not block others in a later one.
func TestLostClaimBlocksNobody(t *testing.T) {
	q := newQuorum(t, Member{Name: "n1", ID: 1}, Member{Name: "n2", ID: 3}, Member{Name: "n3", ID: 5})
	v, other := q.voters["n1"], q.voters["n2"]
	noError(t, v.node.Campaign())
	q.until("the first lease to pass", func() bool { return q.now > 2*DefaultLease })
	v.Ask(q.now, time.Unix(1, 0), []Claim{{Lead: "db", Node: "dead", Number: 3, Stamp: 1}})
	delete(q.voters, "n1")
	q.until("another leader's commit", func() bool { return other.applied > v.applied })
	q.voters["n1"] = v
	q.until("n1 to follow", func() bool { return !v.leads() && v.applied == other.applied })
	q.until("n1 to lead again", func() bool {
		for _, voter := range q.voters {
			if voter.leads() {
				voter.node.TransferLeader(v.id)
			}
		}
		return v.leads()
	})
	q.grants("db")
}
