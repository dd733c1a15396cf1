package election

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip/internal/election/lead"
	"heartbeat/simulator/testtier"
)

// runner starts and finishes runs under one lease.
type runner struct {
	*cluster
	token uint64
}

func newRunner(c *cluster) runner {
	return runner{c, next(c.t, c.campaign("n4", lead.Terms{}), Got, time.Second).Held.Term}
}

func at(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// run requires the outcome of a start, both as a query and under the token.
func (r runner) run(id string, starts bool, refusal error) {
	r.t.Helper()
	start := lead.Write{Op: lead.StartRun, Run: lead.Run{ID: id}}
	if _, err := r.nodes["n5"].Write(r.t.Context(), "db", 0, start); !errors.Is(err, refusal) {
		r.t.Fatalf("a query for %s: got %v, want %v", id, err, refusal)
	}
	result, err := r.nodes["n4"].Write(r.t.Context(), "db", r.token, start)
	if !errors.Is(err, refusal) || (result.Outcome == lead.Done) != starts {
		r.t.Fatalf("run %s: got %+v and %v, want started %v and %v", id, result, err, starts, refusal)
	}
	if starts {
		r.write("n4", r.token, lead.Write{Op: lead.FinishRun, Run: lead.Run{State: lead.Succeeded}})
	}
}

func (c *cluster) skew(name string, by time.Duration) {
	c.nodes[name].skew.Store(int64(by))
	time.Sleep(time.Second)
}

func TestForgottenRunsAreNotRepeated(t *testing.T) {
	testtier.System(t)
	withVoters(t, func(t *testing.T, c *cluster) {
		r, first := newRunner(c), time.Now().Add(-time.Hour)
		minute := func(n int) string { return at(first.Add(time.Duration(n) * time.Minute)) }
		r.run(minute(1), true, nil)
		r.run(minute(0), true, nil) // it was overtaken
		r.run(minute(-60), false, ErrRunTooOld)
		for n := 2; n < 50; n++ {
			if n != 20 {
				r.run(minute(n), true, nil)
			}
		}
		r.run(minute(20), true, nil) // missed, and not older than those remembered
		for _, voter := range []string{"n1", "n2", "n3"} {
			c.kill(voter)
			c.start(voter)
		}
		for n := range 50 {
			r.run(minute(n), false, map[bool]error{true: ErrRunTooOld}[n < 17])
		}
		for n := range 40 {
			r.run(fmt.Sprint("manual", n), true, nil)
		}
		for n := range 50 {
			r.run(minute(n), false, ErrRunTooOld)
		}
		r.run(minute(50), true, nil)
	})
}

func TestDisplacedNamedRunsAreNotRepeated(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		r := newRunner(c)
		r.run("monday", true, nil)
		for n := range 40 {
			r.run(fmt.Sprint("build-", 2*n), true, nil)
		}
		for _, voter := range []string{"n1", "n2", "n3"} {
			c.kill(voter)
			c.start(voter)
		}
		r.run("monday", false, ErrRunIDUsed)
		r.run("build-2", false, ErrRunIDUsed)
		r.run("build-14", false, nil) // the oldest of the last 33
		r.run("build-3", true, nil)
	})
}

func TestRunsAreDueByTheMajorityOfClocks(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for _, skew := range []time.Duration{0, -month, month} {
		withVoters(t, func(t *testing.T, c *cluster) {
			r := newRunner(c)
			c.skew(c.raftLeader(), skew)
			soon := at(time.Now().Add(time.Minute))
			r.run(at(time.Now()), true, nil)
			r.run(soon, false, ErrRunTooEarly)
			time.Sleep(time.Minute)
			r.run(soon, true, nil)
		})
	}
}

func TestRunsRecordedUnderWrongClocksBlockNoOthers(t *testing.T) {
	testtier.System(t)
	withVoters(t, func(t *testing.T, c *cluster) {
		r := newRunner(c)
		for _, skew := range []time.Duration{24 * time.Hour, 0} {
			for _, voter := range []string{"n1", "n2", "n3"} {
				c.skew(voter, skew)
			}
			for range 40 {
				time.Sleep(time.Second)
				r.run(at(time.Now().Add(skew)), true, nil)
			}
		}
	})
}

func TestFreeLeadIsNotGrantedToADeafNode(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		time.Sleep(time.Minute)
		c.deafen("n4")
		c.campaign("n4", lead.Terms{})
		time.Sleep(time.Second)
		if ev, err := c.campaign("n5", lead.Terms{}).Next(t.Context()); err != nil || ev.State != Got {
			t.Errorf("the healthy node's first event is %+v, %v", ev, err)
		}
	})
}

// The moment at which the candidate stops waiting sweeps across its first claim, the commit and the grant.
func TestGrantToAWithdrawnCandidatePassesOn(t *testing.T) {
	testtier.System(t)
	withVoters(t, func(t *testing.T, c *cluster) {
		time.Sleep(time.Minute)
		for i := range uint64(40) {
			withdrawn := want(t, c.nodes["n4"], "db", Options{Resume: lead.Held{Number: 100 + i}})
			time.Sleep(time.Duration(i) * time.Millisecond / 2)
			withdrawn.End()
			ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
			_ = c.nodes["n4"].Release(ctx, "db", 100+i, "")
			cancel()
			time.Sleep(time.Second)
			other := want(t, c.nodes["n5"], "db", Options{})
			got := next(t, other, Got, time.Second)
			other.End()
			if err := c.nodes["n5"].Release(t.Context(), "db", got.Held.Number, ""); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
	})
}

// A run that starts early can be forgotten before its time, and would then run again.
func TestTwoVotersThatDisagreeStartNoRunEarly(t *testing.T) {
	for _, ahead := range []string{"n1", "n2"} {
		withVoters(t, func(t *testing.T, c *cluster) {
			c.kill("n3")
			c.skew(ahead, 10*time.Minute)
			time.Sleep(time.Minute)
			r := newRunner(c)
			r.run(at(time.Now()), true, nil)
			r.run(at(time.Now().Add(10*time.Minute)), false, ErrRunTooEarly)
		})
	}
}
