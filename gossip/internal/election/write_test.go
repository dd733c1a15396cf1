package election

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/internal/election/lead"
	"heartbeat/simulator/testtier"
)

func (c *cluster) write(node string, token uint64, w lead.Write) lead.Result {
	c.t.Helper()
	result, err := c.nodes[node].Write(c.t.Context(), "db", token, w)
	if err != nil {
		c.t.Fatal(err)
	}
	return result
}

// wantProblems waits until the nodes together report exactly these problems, each a code and its subject.
func (c *cluster) wantProblems(want ...string) {
	c.t.Helper()
	var got []string
	for range 30 {
		got = nil
		for _, n := range c.nodes {
			for _, p := range n.problems() {
				got = append(got, strings.TrimSpace(p.Code+" "+p.Args["lead"]+p.Args["voter"]))
			}
		}
		if slices.Sort(got); slices.Equal(slices.Compact(got), want) {
			return
		}
		time.Sleep(time.Second)
	}
	c.t.Fatalf("the problems are %q, want %q", got, want)
}

func setEligible(nodes ...string) lead.Write {
	return lead.Write{Op: lead.SetEligible, Eligible: nodes}
}

func TestEligibleSet(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		terms := lead.Terms{Lease: time.Second, Eligible: true}
		first := c.campaign("n4", terms)
		c.wantProblems("lead_no_eligible_host db")
		c.write("n6", 0, setEligible("n4"))
		token := next(t, first, Got, time.Second).Held.Term
		second, outsider := c.campaign("n5", terms), c.campaign("n6", lead.Terms{}) // the set binds it too
		c.write("n4", token, setEligible("n4", "n5"))
		c.wantProblems()
		if _, err := c.nodes["n6"].Write(t.Context(), "db", 0, setEligible("n6")); err == nil {
			t.Error("an override succeeded under a live leader")
		}
		if _, err := c.nodes["n6"].Move(t.Context(), "db", "n6"); err == nil || !strings.Contains(err.Error(), "eligible") {
			t.Errorf("a move to an ineligible node: %v", err)
		}
		first.End()
		next(t, second, Got, 2*time.Second)
		if _, err := c.nodes["n4"].Write(t.Context(), "db", token, setEligible("n4")); !errors.Is(err, ErrStaleToken) {
			t.Errorf("a write under the old token: %v", err)
		}
		c.kill("n5")
		for _, voter := range []string{"n1", "n2", "n3"} {
			c.kill(voter)
			c.start(voter)
		}
		c.wantProblems("lead_no_eligible_host db")
		if text := Vacancy(c.nodes["n6"].List(t.Context()).Answers[0]); !strings.Contains(text, "(n4, n5)") {
			t.Errorf("the explanation is %q", text)
		}
		c.write("n6", 0, setEligible("n6"))
		next(t, outsider, Got, 5*time.Second)
	})
}

func TestRunsAreNotRepeated(t *testing.T) {
	type step struct {
		after   time.Duration
		run     lead.Run
		age     time.Duration
		covered lead.RunState // 0: it must start
		end     lead.RunState // 0: the node dies
	}
	unnamed, named := lead.Run{Keep: 10 * time.Second}, func(id string, attempt int) lead.Run { return lead.Run{ID: id, Attempt: attempt} }
	for name, steps := range map[string][]step{
		"unnamed": {
			{run: unnamed, end: lead.Succeeded},
			{after: 8 * time.Second, run: unnamed, covered: lead.Succeeded},
			{after: 5 * time.Second, run: unnamed, age: 6 * time.Second, covered: lead.Succeeded},
			{run: unnamed},
			{after: 8 * time.Second, run: unnamed, covered: lead.Interrupted},
			{after: 5 * time.Second, run: unnamed, end: lead.Failed},
			{run: unnamed, covered: lead.Failed},
		},
		"named": {
			{run: named("a", 0), end: lead.Succeeded},
			{run: named("a", 2), covered: lead.Succeeded},
			{run: named("b", 0)},
			{run: named("a", 0), covered: lead.Succeeded},
			{run: named("c", 0), end: lead.Canceled},
			{run: named("b", 0), covered: lead.Interrupted},
			{run: named("c", 0), end: lead.Succeeded},
		},
		"retries": {
			{run: named("a", 1), end: lead.Failed},
			{run: named("a", 1), covered: lead.Failed},
			{run: named("a", 2), end: lead.Canceled},
			{run: named("a", 1), covered: lead.Interrupted},
			{run: named("a", 2), covered: lead.Interrupted},
			{run: named("a", 3), end: lead.Succeeded},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "named" {
				testtier.System(t)
			}
			withVoters(t, func(t *testing.T, c *cluster) {
				for i, s := range steps {
					time.Sleep(s.after)
					node := fmt.Sprint("n", 4+i%2)
					w := c.campaign(node, oneSecond)
					got := next(t, w, Got, 2*time.Second)
					start := lead.Write{Op: lead.StartRun, Run: s.run, Age: s.age}
					c.write(node, got.Held.Term, start) // as if its response were lost
					result := c.write(node, got.Held.Term, start)
					if (result.Outcome == lead.Done) != (s.covered == 0) || s.covered != 0 && result.Run.State != s.covered {
						t.Fatalf("step %d: %+v", i, result)
					}
					if s.end != 0 {
						c.write(node, got.Held.Term, lead.Write{Op: lead.FinishRun, Run: lead.Run{Attempt: result.Run.Attempt, State: s.end}})
					}
					if s.end != 0 || s.covered != 0 {
						c.release(w, got, lead.Completed)
					}
					w.End()
				}
			})
		})
	}
}

func TestRecordsAreRefusedRatherThanEvicted(t *testing.T) {
	testtier.System(t)
	withVoters(t, func(t *testing.T, c *cluster) {
		write := func(n int, w lead.Write) error {
			_, err := c.nodes["n4"].Write(t.Context(), fmt.Sprint("lead", n), 0, w)
			return err
		}
		for n := range lead.MaxRecords {
			if err := write(n, setEligible("n4")); err != nil {
				t.Fatal(err)
			}
		}
		if err := write(-1, setEligible("n4")); err == nil || !strings.Contains(err.Error(), "lead forget") {
			t.Errorf("one record too many: %v", err)
		}
		if n := len(c.nodes["n4"].List(t.Context()).Answers); n != lead.MaxRecords {
			t.Errorf("%d records are listed", n)
		}
		if err := errors.Join(write(0, lead.Write{Op: lead.Forget}), write(-1, setEligible("n4"))); err != nil {
			t.Error(err)
		}
		if write(0, lead.Write{Op: lead.Forget}) == nil {
			t.Error("forgetting an unknown lead succeeded")
		}
	})
}

func TestLeadProblemsComeAndGo(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		w := c.campaign("n4", oneSecond)
		next(t, w, Got, time.Second)
		w.End()
		c.wantProblems("lead_no_leader db")
		c.write("n5", 0, lead.Write{Op: lead.Forget})
		c.wantProblems()

		w = c.campaign("n4", oneSecond)
		token := next(t, w, Got, 2*time.Second).Held.Term
		c.write("n4", token, lead.Write{Op: lead.StartRun, Run: lead.Run{Overdue: 20 * time.Second}})
		w.End()
		c.wantProblems("job_interrupted db")
		c.write("n4", token, lead.Write{Op: lead.FinishRun, Run: lead.Run{State: lead.Failed, ExitCode: 3}})
		c.wantProblems("job_failed db")
		c.wantProblems("job_failed db", "job_overdue db")
		c.write("n5", 0, lead.Write{Op: lead.Forget})
		c.wantProblems()
	})
}

func TestVoterProblemsComeAndGo(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		c.kill("n1")
		c.wantProblems("voter_unreachable n1")
		delete(c.disks, "n1")
		c.start("n1")
		c.wantProblems("voter_state_lost n1", "voter_unreachable n1")
		if err := c.nodes["n4"].Arrange(t.Context(), lead.Reconfiguration{Names: []string{"n1", "n2", "n3"}}); err != nil {
			t.Fatal(err)
		}
		c.wantProblems()
		c.cut("n1", true)
		c.cut("n2", true)
		c.wantProblems("voter_no_quorum")
		c.cut("n1", false)
		c.cut("n2", false)
		c.wantProblems()
		slowDown(t, c.nodes["n2"], time.Hour, nil)
		c.campaign("n4", lead.Terms{})
		c.wantProblems("voter_failed n2")
		for _, voter := range []string{"n1", "n3"} {
			c.kill(voter)
		}
		if p := c.nodes["n5"].problems(); len(p) != 1 || p[0].Code != "voter_no_quorum" {
			t.Errorf("a non-voter reports %v", p)
		}
	})
}

func TestCandidatesThatLeftAreNoProblem(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		first := c.campaign("n4", lead.Terms{})
		got := next(t, first, Got, time.Second)
		second := c.campaign("n5", lead.Terms{})
		next(t, second, Waiting, time.Second)
		second.End()
		c.release(first, got, lead.Completed)
		voter := c.nodes[c.raftLeader()]
		for i := range 15 {
			if problems, cause := voter.problems(), voter.Stats().Leads[0].Cause; len(problems) > 0 || cause != "" {
				t.Fatalf("after %d s: %v, cause %q", i, problems, cause)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestRepairNeedsAMajority(t *testing.T) {
	voters := &lead.Voters{Members: []lead.Member{{Name: "a", ID: 1}, {Name: "b", ID: 2}, {Name: "c", ID: 3}}}
	for want, told := range map[string]map[string]lead.Standing{
		"`heartbeat lead voters a b c` to add it again":         {"a": {}, "b": {ID: 2}, "c": {ID: 3}},
		"`heartbeat lead voters a b c --new --gone a --gone b`": {"a": {}, "b": {ID: 9}, "c": {ID: 3}},
		"bring a majority of the voters back":                   {"a": {}, "c": {ID: 3}},
		"`heartbeat help lead voters`":                          {"a": {}, "b": {Trouble: "disk full"}, "c": {ID: 3}},
	} {
		if got := (List{Voters: voters, Told: told}).Repair(); !strings.Contains(got, want) {
			t.Errorf("the advice is %q, want %q", got, want)
		}
	}
}
