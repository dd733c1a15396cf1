package oracle

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"heartbeat/simulator/scenario"
)

// Machines go off, one of them while it is cut off, and agents are stopped while their clients stay.
func TestReleasesAreHeldAgainstTheTruth(t *testing.T) {
	j := judge(t, `cluster: {nodes: 5, sessions: {each: 3}}
timeline:
  - {at: 10s, kill: {node: n2, machine: true}}
  - {at: 60s, restart: {node: n3, down: 5s}}
  - {at: 2m, for: 30s, partition: {groups: [[n4]]}}
  - {at: 130s, kill: {node: n4, machine: true}}
  - {at: 200s, kill: {node: n5}}
`, 20*time.Second)
	for _, tt := range []struct {
		Release
		ruling string
	}{
		{Release{At: 12 * time.Second, Observer: 0, Owner: 1, Client: 0}, "correct, because the host failed"},
		{Release{At: 13 * time.Second, Observer: 2, Owner: 1, Client: 1}, "correct, because the host failed"},
		{Release{At: 14 * time.Second, Observer: 3, Owner: 1, Client: 1}, "duplicate, because n3 already got the release"}, // the third one is forgotten
		{Release{At: 62 * time.Second, Observer: 0, Owner: 2, Client: 0}, "wrong, because the client is connected and nothing kept n1 from knowing"},
		{Release{At: 100 * time.Second, Observer: 0, Owner: 0, Client: 2}, "wrong, because the client is connected and nothing kept n1 from knowing"},
		{Release{At: 125 * time.Second, Observer: 0, Owner: 3, Client: 0}, "unavoidable, because there was no network path to n4"}, // and soon the client is gone
		{Release{At: 133 * time.Second, Observer: 0, Owner: 3, Client: 1}, "correct, because the host failed"},
		{Release{At: 135 * time.Second, Observer: 0, Owner: 3, Client: 2}, "correct, because the host failed"},
		{Release{At: 229 * time.Second, Observer: 0, Owner: 4, Client: 0}, "wrong, because the client is connected and nothing kept n1 from knowing"}, // the agent may be back soon
		{Release{At: 231 * time.Second, Observer: 0, Owner: 4, Client: 1}, "unavoidable, because n5 had been stopped for 30s"},
	} {
		if ruling, err := j.Release(tt.Release); err != nil || ruling != tt.ruling {
			t.Errorf("%+v: %q, %v", tt.Release, ruling, err)
		}
	}
	if _, err := j.Release(Release{At: 4 * time.Minute, Client: 3}); err == nil {
		t.Error("it takes a client that there is not")
	}
	if diff := cmp.Diff([][]int{nil, {2}, nil, nil, nil}, j.Unreleased()); diff != "" {
		t.Errorf("not released (-want +got):\n%s", diff)
	}
	result, err := j.Finish()
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(&Released{Lost: 6, Never: 1, Again: 1, Median: 3, Slowest: 5, Wrong: 3, Unavoidable: 2}, result.Sessions); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestReleaseWithinTheGraceIsWrong(t *testing.T) {
	const away = "{at: 10s, for: 6s, partition: {groups: [[n4]]}}"
	for _, tt := range []struct {
		timeline string
		at       time.Duration
		wrong    bool
	}{
		{away, 13 * time.Second, true},
		{away, 25 * time.Second, true},
		{"{at: 10s, for: 6s, pause: {nodes: n4}}", 15 * time.Second, true},
		{away + ", {at: 17s, for: 6s, partition: {groups: [[n4]]}}", 22 * time.Second, true},
		{away + ", {at: 15s, for: 6s, pause: {nodes: n4}}", 22 * time.Second, false},
		{"{at: 10s, for: 1m, partition: {groups: [[n4]]}}", 19 * time.Second, true},
		{"{at: 10s, for: 1m, partition: {groups: [[n4]]}}", 21 * time.Second, false},
		{"{at: 10s, for: 11s, partition: {groups: [[n4]]}}", 35 * time.Second, false},
		{"{at: 10s, for: 11s, partition: {groups: [[n4]]}}", 50 * time.Second, true},
	} {
		p := plan(t, "cluster: {nodes: 5, sessions: {each: 1, ttl: 5m}}\nduration: 2m\ntimeline: ["+tt.timeline+"]\n")
		j, err := New(p, Timing{Round: time.Second, Longest: 20 * time.Second, Grace: 10 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		ruling, err := j.Release(Release{At: tt.at, Observer: 0, Owner: 3})
		if err != nil || strings.HasPrefix(ruling, "wrong,") != tt.wrong {
			t.Errorf("%s: a release at %v happened %s (%v)", tt.timeline, tt.at, ruling, err)
		}
	}
}

func TestReleasedIsExpected(t *testing.T) {
	soon := scenario.Released{Within: 5 * time.Second, By: scenario.ReleasedByOne, Wrong: new(0)}
	for _, tt := range []struct {
		name   string
		expect scenario.Released
		got    *Released
		holds  bool
		text   string
	}{
		{"right", soon, &Released{Lost: 50, Slowest: 5}, true, "The slowest release took 5 s, of 50 sessions in 1 run."},
		{"late", soon, &Released{Lost: 50, Slowest: 6}, false, "The slowest release took 6 s (allowed: 5 s), of 50 sessions in 1 run."},
		{"missing", soon, &Released{Lost: 50, Never: 1, Slowest: 5}, false, "The slowest release took 5 s, of 50 sessions in 1 run; 1 never released."},
		{"all missing", soon, &Released{Lost: 1, Never: 1, Slowest: never}, false, "None of 1 session in 1 run was released."},
		{"double", soon, &Released{Lost: 50, Again: 2, Slowest: 5}, false, "The slowest release took 5 s, of 50 sessions in 1 run; 2 released more than once."},
		{"double, which is allowed", scenario.Released{Within: 5 * time.Second}, &Released{Lost: 50, Again: 2, Slowest: 5, Wrong: 1}, true,
			"The slowest release took 5 s, of 50 sessions in 1 run; 2 released more than once; 1 release was of a connected client."},
		{"wrong", soon, &Released{Lost: 50, Slowest: 5, Wrong: 3}, false, "The slowest release took 5 s, of 50 sessions in 1 run; 3 releases were of connected clients."},
		{"unavoidable", soon, &Released{Lost: 50, Slowest: 5, Unavoidable: 2}, true,
			"The slowest release took 5 s, of 50 sessions in 1 run; not counted: 2 unavoidable releases of connected clients."},
		{"nothing to release", soon, &Released{Slowest: never}, false, "No host with sessions failed in the run with seed 7."},
	} {
		got := Evaluate([]scenario.Expectation{{Released: &tt.expect}}, []RunResult{{Seed: 7, Sessions: tt.got}})[0]
		if got.Holds != tt.holds || got.Text != tt.text || len(got.Seeds) == 0 != tt.holds {
			t.Errorf("%s: %+v", tt.name, got)
		}
	}
}
