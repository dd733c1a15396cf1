package oracle

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"heartbeat/simulator/scenario"
)

// believing is what a node comes to believe of the lead db.
type believing struct {
	at    time.Duration
	node  int
	holds bool
}

// judgeLead has a run of four nodes judged, of which n2 and n3 want the lead db. n2 is killed at 30 s and starts at 40 s; n3 is frozen from 60 s to 70 s.
func judgeLead(t *testing.T, beliefs []believing) RunResult {
	t.Helper()
	j := judge(t, `cluster: {nodes: 4, leads: {voters: n1, candidates: {db: [n2, n3]}}}
duration: 100s
timeline:
  - {at: 30s, restart: {node: n2, down: 10s}}
  - {at: 60s, for: 10s, pause: {node: n3}}
`, time.Minute)
	for _, b := range beliefs {
		if err := j.Hold(Hold{At: b.at, Node: b.node, Lead: "db", Holds: b.holds}); err != nil {
			t.Fatal(err)
		}
	}
	for _, wrong := range []Hold{{At: 99 * time.Second, Node: 1, Lead: "vip"}, {At: 99 * time.Second, Node: 3, Lead: "db"}} {
		if err := j.Hold(wrong); err == nil {
			t.Errorf("it takes that n%d has %s", wrong.Node+1, wrong.Lead)
		}
	}
	result, err := j.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestHoldersAndVacanciesAreCounted(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		name    string
		beliefs []believing
		want    Led
	}{
		{"held through", []believing{{0, 2, true}}, Led{MostHolders: 1, Holders: []string{"n3"}, Unheld: []Number{}, Leaderless: []Number{10}}},
		{"never held", nil, Led{Holders: []string{}, HeldAt: never, Unheld: []Number{100}, Leaderless: []Number{100}}},
		{"handed over at one moment", []believing{{0, 1, true}, {5 * s, 2, true}, {5 * s, 1, false}}, Led{MostHolders: 1, Holders: []string{"n2"}, Unheld: []Number{}, Leaderless: []Number{10}}},
		{"lost and taken again at one moment", []believing{{0, 2, true}, {5 * s, 2, false}, {5 * s, 2, true}}, Led{MostHolders: 1, Holders: []string{"n3"}, Unheld: []Number{}, Leaderless: []Number{10}}},
		{"the holder is killed", []believing{{0, 1, true}, {38 * s, 2, true}}, Led{MostHolders: 1, Holders: []string{"n2"}, Unheld: []Number{8}, Leaderless: []Number{8, 10}}},
		{"the holder was killed and forgets it", []believing{{0, 1, true}, {50 * s, 1, true}}, Led{MostHolders: 1, Holders: []string{"n2"}, Unheld: []Number{20}, Leaderless: []Number{20}}},
		{"two at the same time, one of them frozen", []believing{{0, 2, true}, {65 * s, 1, true}, {66 * s, 2, false}},
			Led{MostHolders: 2, Holders: []string{"n2", "n3"}, HeldAt: 65, Unheld: []Number{}, Leaderless: []Number{5}}},
		{"vacant at first, in between and in the end", []believing{{3 * s, 2, true}, {10 * s, 2, false}, {12 * s, 2, true}, {95 * s, 2, false}},
			Led{MostHolders: 1, Holders: []string{"n3"}, HeldAt: 3, Unheld: []Number{2, 3, 5}, Leaderless: []Number{2, 3, 5, 10}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.want.Lead = "db"
			if diff := cmp.Diff([]Led{tt.want}, judgeLead(t, tt.beliefs).Leads, cmpopts.IgnoreFields(Led{}, "Terms")); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestTermsOfLeaders(t *testing.T) {
	const s = time.Second
	run := judgeLead(t, []believing{{0, 1, true}, {38 * s, 2, true}, {65 * s, 1, true}, {66 * s, 2, false}})
	want := map[string][][2]Number{"n2": {{0, 30}, {65, 100}}, "n3": {{38, 66}}}
	if diff := cmp.Diff(want, run.Leads[0].Terms); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Whoever has two holders for a moment does not pass, and is told who and when.
func TestExpectationsOfLeads(t *testing.T) {
	fine := judgeLead(t, []believing{{0, 1, true}, {38 * time.Second, 2, true}})
	twice := judgeLead(t, []believing{{0, 2, true}, {20 * time.Second, 1, true}, {20*time.Second + time.Millisecond, 2, false}, {35 * time.Second, 2, true}})
	twice.Seed = 2
	for _, tt := range []struct {
		expect scenario.Expectation
		runs   []RunResult
		holds  bool
		text   string
	}{
		{scenario.Expectation{Holders: &scenario.Holding{Lead: "db", Max: 1}}, []RunResult{fine}, true, "1 holder."},
		{scenario.Expectation{Holders: &scenario.Holding{Lead: "db", Max: 1}}, []RunResult{fine, twice}, false,
			"2 holders in the run with seed 2; 1 of 2 runs failed. With seed 2, n2 and n3 were leaders at the same time, starting at 20 s."},
		{scenario.Expectation{Unheld: &scenario.Vacancy{Lead: "db", Max: 10 * time.Second}}, []RunResult{fine, twice}, true, "The maximum is 10 s; based on 4 samples from 2 runs."},
		{scenario.Expectation{Unheld: &scenario.Vacancy{Lead: "db", Max: 7 * time.Second}}, []RunResult{fine, twice}, false,
			"The maximum is 10 s (allowed: 7 s); based on 4 samples from 2 runs."},
	} {
		if got := Evaluate([]scenario.Expectation{tt.expect}, tt.runs)[0]; got.Holds != tt.holds || got.Text != tt.text {
			t.Errorf("%s: %+v", &tt.expect, got)
		}
	}
}
