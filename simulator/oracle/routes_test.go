package oracle

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"heartbeat/simulator/scenario"
)

// n1 goes by its list of a service on n2 and n3 while checks fail, a machine dies, and n1 is cut off.
func TestRoutesAreHeldAgainstTheTruth(t *testing.T) {
	j := judge(t, `cluster: {nodes: 3, services: {web: [n2, n3]}}
duration: 2m
timeline:
  - {at: 10s, for: 10s, unwell: {service: web, nodes: n2}}
  - {at: 30s, kill: {node: n2}}
  - {at: 40s, kill: {node: n3, machine: true}}
  - {at: 60s, for: 10s, partition: {groups: [[n1]]}}
  - {at: 80s, start: {node: n3}}
`, time.Minute)
	for _, r := range []struct {
		at      time.Duration
		node    int
		serving bool
	}{
		{0, 1, true}, {0, 2, true},
		{11 * time.Second, 1, false}, // 1 s late
		{22 * time.Second, 1, true},  // 2 s late
		{43 * time.Second, 2, false}, // 3 s late; that n2's agent was killed changes nothing
		{64 * time.Second, 1, false}, // 4 s late
		{75 * time.Second, 1, true},  // 5 s late
		{86 * time.Second, 2, true},  // 6 s late
	} {
		if err := j.Route(Route{At: r.at, Observer: 0, Service: "web", Node: r.node, Serving: r.serving}); err != nil {
			t.Fatal(err)
		}
	}
	if err := j.Route(Route{At: 90 * time.Second, Observer: 0, Service: "db", Node: 1}); err == nil {
		t.Error("it takes a service that there is not")
	}
	result, err := j.Finish()
	if err != nil {
		t.Fatal(err)
	}
	gaps := map[int][2]Gap{0: {{Longest: 1}, {Longest: 2}}, 2: {{Longest: 3}, {Longest: 6}}, 3: {{Longest: 4}, {Longest: 5}}}
	for _, f := range result.Faults {
		if got := [2]Gap{f.Misrouted, f.Missing}; got != gaps[f.Step] {
			t.Errorf("step %d: misrouted and missing are %v, want %v", f.Step, got, gaps[f.Step])
		}
		delete(gaps, f.Step)
	}
	if len(gaps) > 0 {
		t.Errorf("steps without a result: %v", gaps)
	}
	want := []Routed{{Service: "web", Misrouted: []Number{1, 3, 4}, Missing: []Number{2, 5, 6}}}
	if diff := cmp.Diff(want, result.Services); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	for _, tt := range []struct {
		expect scenario.Expectation
		holds  bool
		text   string
	}{
		{scenario.Expectation{Misrouted: &scenario.Routing{Service: "web", Max: 4 * time.Second}}, true, "The maximum is 4 s; based on 3 samples from 1 run."},
		{scenario.Expectation{Missing: &scenario.Routing{Service: "web", P99: 4 * time.Second}}, false, "The 99th percentile is 6 s (allowed: 4 s); based on 3 samples from 1 run."},
		{scenario.Expectation{Missing: &scenario.Routing{Service: "db", Max: time.Second}}, true, "This never happened."},
	} {
		if got := Evaluate([]scenario.Expectation{tt.expect}, []RunResult{result})[0]; got.Holds != tt.holds || got.Text != tt.text {
			t.Errorf("%s: %+v", &tt.expect, got)
		}
	}
}
