package simulator

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/internal/overview"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	screens "heartbeat/simulator/report"
)

// judged returns a run in which nothing is observed but the given history.
func judged(t *testing.T, e *Experiment, seed uint64, history ...any) oracle.RunResult {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	plan, err := e.Scenario.Resolve(seed)
	check(err)
	judge, err := e.judge(plan)
	check(err)
	for _, event := range history {
		if r, ok := event.(oracle.Reachability); ok {
			check(judge.Reach(r))
		} else {
			check(judge.Observe(event.(oracle.Observation)))
		}
	}
	run, err := judge.Finish()
	check(err)
	return run
}

func change(second time.Duration, observer, subject int, kind membership.ChangeKind) oracle.Observation {
	return oracle.Observation{At: second * time.Second, Observer: observer, Subject: subject, Kind: kind}
}

// wantScreen checks that the first screen fits 80 columns and matches the patterns.
func wantScreen(t *testing.T, e *Experiment, runs []oracle.RunResult, patterns ...string) {
	t.Helper()
	res := &result.Result{Scenario: result.Scenario{End: runs[0].End}, Runs: runs, Summary: oracle.Summarize(runs)}
	if err := overview.Add(e.Scenario, res); err != nil {
		t.Fatal(err)
	}
	var screen strings.Builder
	if err := screens.Terminal(&screen, res, screens.Options{Width: 80}); err != nil {
		t.Fatal(err)
	}
	for _, pattern := range append(patterns, `\A(.{0,80}\n)+\z`) {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(screen.String()) {
			t.Errorf("no match for %s in:\n%s", pattern, &screen)
		}
	}
}

func thirtyNodes(t *testing.T, timeline string) *Experiment {
	return parse(t, `version: 1
name: a
cluster: {nodes: 30}
zones: {a: {nodes: rest}, b: {nodes: rest}, c: {nodes: rest}}
duration: 60s
timeline: [`+timeline+"]")
}

func TestScreenShowsTheAftermathOfACut(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, kill: {nodes: c}}, {at: 15s, for: 25s, partition: {groups: [[n5, n6]]}}")
	var history []any
	suspect := func(second time.Duration, observer int, subjects ...int) {
		for _, subject := range subjects {
			history = append(history, change(second, observer, subject, membership.ChangeSuspected),
				oracle.Reachability{At: second * time.Second, Observer: observer, Subject: subject, Unreachable: true})
		}
	}
	suspect(36, 4, 8, 10, 12, 14, 16, 18)
	history = append(history, change(41, 4, 8, membership.ChangeFailed))
	suspect(42, 0, 10, 12, 14, 16)
	wantScreen(t, e, []oracle.RunResult{judged(t, e, 1, history...)},
		`^5 of the rest +·+▒+$`, ` the rest +n5, n6 .*\n +at most 1 node failed; 1 verdict after the repair$`,
		` bystanders +n1 .* not failed\n +at most 4 nodes unreachable; wrongly taken for unreachable 4 times$`)
}

func TestVictimsAreNeverTheRest(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, kill: {nodes: n3..n30}}")
	wantScreen(t, e, []oracle.RunResult{judged(t, e, 1, change(5, 0, 2, membership.ChangeFailed))}, ` n3\.\.n30 +n1, n2 `)
}

func TestBarShowsSomeOrAllOfAGroup(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, for: 40s, partition: {groups: [[n5, n6]]}}")
	run := judged(t, e, 1, change(10, 0, 4, membership.ChangeFailed), change(20, 0, 5, membership.ChangeFailed),
		change(42, 0, 4, membership.ChangeJoined), change(50, 0, 5, membership.ChangeJoined))
	wantScreen(t, e, []oracle.RunResult{run}, `^n5, n6 +·+▄+█+▄+·+$`, `only some of these nodes`)
}

func TestTimelineIsOfTheWorstRun(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, for: 40s, partition: {groups: [[n5, n6]]}}")
	runs := []oracle.RunResult{judged(t, e, 1), judged(t, e, 2), judged(t, e, 3, change(9, 0, 4, membership.ChangeFailed))}
	wantScreen(t, e, runs, `worst run: seed 3$`)
	runs[1].Leads = []oracle.Led{{Lead: "db"}}
	runs[1].Faults[1].Leaderless.Longest = 10.2
	wantScreen(t, e, runs, `worst run: seed 2$`, `^A .*\n(.*\n)* +no leader for up to 10\.2s, in 1 of 3 runs$`)
}

func TestTimelinesOfArmsShareASeed(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, for: 40s, partition: {groups: [[n5, n6]]}}")
	a := &result.Result{Runs: []oracle.RunResult{judged(t, e, 1), judged(t, e, 2)}}
	b := &result.Result{Runs: []oracle.RunResult{judged(t, e, 1), judged(t, e, 2, change(9, 0, 4, membership.ChangeFailed))}}
	for brokenOff, want := range map[string]uint64{"": 2, "aborted": 1} {
		a.Runs[1].BrokenOff = brokenOff
		if err := alignTimelines(e, make([]Arm, 2), []result.Arm{{Result: a}, {Result: b}}); err != nil {
			t.Fatal(err)
		}
		if a.Timeline.Seed != want || b.Timeline.Seed != want {
			t.Errorf("got seeds %d and %d, want %d", a.Timeline.Seed, b.Timeline.Seed, want)
		}
	}
}

func TestScreenShowsReleases(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, kill: n1}")
	runs := []oracle.RunResult{judged(t, e, 1), judged(t, e, 2)}
	runs[0].Sessions = &oracle.Released{Lost: 10, Again: 5, Slowest: 16, Unavoidable: 10}
	runs[1].Sessions = &oracle.Released{Lost: 10, Never: 10, Slowest: never, Wrong: 1, Unavoidable: 3}
	wantScreen(t, e, runs, `hosts: +10 of 20 within 16\.0s, 5 more than once$`, `clients: +1 wrong, 13 unavoidable`)
}

func TestScreenShowsMeasuredZeros(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, kill: n1}")
	run := judged(t, e, 1)
	run.Services = []oracle.Routed{{Service: "web"}}
	wantScreen(t, e, []oracle.RunResult{run}, `^A .*\n +no bad instance listed; no good instance missing$`)
}

func TestScreenGivesACopiedRecordNoDetectionTime(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, restart: {nodes: n1..n2, down: 9s}}")
	run := judged(t, e, 1, change(10, 1, 0, membership.ChangeFailed), change(12, 1, 0, membership.ChangeJoined))
	wantScreen(t, e, []oracle.RunResult{run}, `n2 at start .*\n +a starting node copied an old verdict`, `SEEN BY +AFTER REPAIR$`)
}
