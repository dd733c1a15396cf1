package simulator

import (
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/oracle"
	screens "heartbeat/simulator/report"
	"heartbeat/simulator/result"
	"heartbeat/simulator/scenario"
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
	if err := addOverview(e.Scenario, res); err != nil {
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
		`^5 of the rest +·+▒+$`, `VERDICTS +POSITIVES$`, ` the rest +n5, n6 .* 1 +0$`,
		` the rest +n5, n6 +1/1 +1 node `, ` the rest +n5, n6 +1/1 +6 nodes `,
		`WITHDRAWALS`, ` bystanders +n1 +1/1 +4 nodes .* 4$`)
}

func TestVictimsAreNeverTheRest(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, kill: {nodes: n3..n30}}")
	wantScreen(t, e, []oracle.RunResult{judged(t, e, 1, change(5, 0, 2, membership.ChangeFailed))}, ` n3\.\.n30 +n1, n2 `)
}

func TestBarShowsSomeOrAllOfAGroup(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, for: 40s, partition: {groups: [[n5, n6]]}}")
	run := judged(t, e, 1, change(10, 0, 4, membership.ChangeFailed), change(20, 0, 5, membership.ChangeFailed),
		change(42, 0, 4, membership.ChangeJoined), change(50, 0, 5, membership.ChangeJoined))
	wantScreen(t, e, []oracle.RunResult{run}, `^n5, n6 +·+▄+█+▄+·+$`, `only some of the row`)
}

func TestTimelineIsOfTheWorstRun(t *testing.T) {
	e := thirtyNodes(t, "{at: 1s, for: 40s, partition: {groups: [[n5, n6]]}}")
	runs := []oracle.RunResult{judged(t, e, 1), judged(t, e, 2), judged(t, e, 3, change(9, 0, 4, membership.ChangeFailed))}
	wantScreen(t, e, runs, `worst run: seed 3$`)
	runs[1].Faults[1].Leaderless.Longest = 10.2
	wantScreen(t, e, runs, `worst run: seed 2$`, `NO LEADER\n.* IN RUNS +FOR UP TO\nA .* 1/3 +10\.2s$`)
}

func TestEveryExpectationHasAMeasure(t *testing.T) {
	for i := range reflect.TypeFor[scenario.Expectation]().NumField() {
		var e scenario.Expectation
		if field := reflect.ValueOf(&e).Elem().Field(i); field.Kind() == reflect.Bool {
			field.SetBool(true)
		} else {
			field.Set(reflect.New(field.Type().Elem()))
		}
		if measureOf(&e) == "" {
			t.Errorf("a headline cannot name %s", reflect.TypeOf(e).Field(i).Name)
		}
	}
}
