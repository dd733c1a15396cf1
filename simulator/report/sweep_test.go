package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// sweepPoint has one false positive in each of its first runs.
func sweepPoint(label, detector string, seeds, falseRuns int) result.Arm {
	runs := make([]oracle.RunResult, seeds)
	for i := range runs {
		runs[i].Seed = uint64(i)
		if i < falseRuns {
			runs[i].Verdicts.FalseHealthy.Healthy = 1
		}
	}
	r := &result.Result{Scenario: result.Scenario{Detector: detector}, Runs: runs, Summary: oracle.Summarize(runs)}
	return result.Arm{Label: label, Result: r}
}

func TestSweepTestsForChance(t *testing.T) {
	for _, tt := range []struct {
		seeds, falseRuns int
		want             string
	}{
		{12, 12, "to 12 with b\n:"},
		{12, 1, "to 1 with b (may be chance)\n:"},
		{3, 3, "to 3 with b\nToo few runs to rule out chance"},
	} {
		s := &result.Sweep{Points: []result.Arm{sweepPoint("a", "", tt.seeds, 0), sweepPoint("b", "", tt.seeds, tt.falseRuns)}}
		var got strings.Builder
		if err := TerminalSweep(&got, s, Options{}); err != nil || !strings.Contains(got.String(), tt.want) {
			t.Errorf("%v; no %q in:\n%s", err, tt.want, &got)
		}
	}
}

func TestEachDetectorHasACurve(t *testing.T) {
	loss := result.Parameter{Key: "loss", Values: []string{"0", "20%"}}
	detector := result.Parameter{Key: "detector", Values: []string{"memberlist", "upstream"}}
	a, b, c := sweepPoint("", "memberlist", 3, 1), sweepPoint("", "memberlist", 3, 2), sweepPoint("", "upstream", 3, 3)
	for _, s := range []*result.Sweep{ // both lack their last point, as after Ctrl-C
		{Parameters: []result.Parameter{detector, loss}, Points: []result.Arm{a, b, c}},
		{Parameters: []result.Parameter{loss, detector}, Points: []result.Arm{a, c, b}},
	} {
		var p page
		p.curves(planeOf(s), overviewOf(asComparison(s)))
		got := ""
		for _, line := range p.Data.Charts["curve-0"].Lines {
			got += fmt.Sprintf("%s %g; ", line.Name, line.Points)
		}
		if got != "memberlist (heartbeat node) [[0 1] [0.2 2]]; upstream (memberlist) [[0 3]]; " {
			t.Errorf("with %s first: %s", s.Parameters[0].Key, got)
		}
	}
}

func TestReportsIgnoreTheScenariosProse(t *testing.T) {
	r := empty()
	r.Scenario.Words = "Zone a shares an uplink: 100% of a paused process.\n"
	if got := zonesOf(r).String() + pauseText(r) + cutOffText(result.Arm{Result: r}); got != "cut off" {
		t.Error(got)
	}
}

func TestResultsMayGainFields(t *testing.T) {
	v := written(t, sample(t, "mass-crash"))
	v["runs"].([]any)[0].(object)["later"] = true
	if err := compiled(t).Validate(v); err != nil {
		t.Error(err)
	}
	data, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := result.Read(bytes.NewReader(data)); err != nil {
		t.Error(err)
	}
}

func TestGridExplainsItsMarks(t *testing.T) {
	column := armColumn{
		title: disseminationTitle, seconds: true,
		readings: []reading{{text: "9ms"}, {text: "51ms", remark: " in 3/40 cases"}},
	}
	if got := starredExamples([]armColumn{column}); got != "all know a suspicion after 51ms in 3/40 cases" {
		t.Error(got)
	}
}

// lossSweep has memberlist and heartbeat at two rates of loss, with these numbers of false positives.
func lossSweep(falseRuns ...int) *result.Sweep {
	s := &result.Sweep{Parameters: []result.Parameter{
		{Key: "loss", Values: []string{"20%", "40%"}}, {Key: result.ArmKey, Values: []string{"memberlist", "heartbeat"}},
	}}
	for i, n := range falseRuns {
		p := sweepPoint(fmt.Sprint("p", i), "", 12, n)
		p.Result.Scenario.Name = "idle"
		p.Result.Scenario.Lossy = true
		p.Result.Checks = []oracle.Outcome{{Expected: "no false positive", Holds: n == 0}}
		s.Points = append(s.Points, p)
	}
	return s
}

func TestSweepOfArms(t *testing.T) {
	own := lossSweep(1, 1, 12, 1)
	for _, p := range own.Points {
		p.Result.Scenario.Name = "our-wan"
	}
	for want, s := range map[string]*result.Sweep{
		"False positives at 40% loss: memberlist 12, heartbeat 0\n":                 lossSweep(1, 0, 12, 0),
		"False positives at 40% loss: memberlist 12, heartbeat 9 (may be chance)\n": lossSweep(0, 0, 12, 9),
		"False positives at 20% loss: memberlist 0, heartbeat 11\n":                 lossSweep(0, 11, 12),
		"from 0 with p0, p1 to 12 with p2, p3\n":                                    lossSweep(0, 0, 12, 12),
		"no false positive: does not hold with p2\n":                                lossSweep(0, 0, 12, 0),
		"so only --details shows them.\nAdd":                                        lossSweep(1, 1, 12, 1),
		"no false positive: does not hold":                                          own,
	} {
		var got strings.Builder
		if err := TerminalSweep(&got, s, Options{}); err != nil || !strings.Contains(got.String(), want) {
			t.Errorf("%v; no %q in:\n%s", err, want, &got)
		}
	}
}

func TestJoinTimesAreComparedOnlyIfAllArmsJoin(t *testing.T) {
	arm := func(joined oracle.Number, load *oracle.Load) result.Arm {
		runs := []oracle.RunResult{{Joined: joined, JoinLoad: load}}
		return result.Arm{Result: &result.Result{Engine: virtualEngine, Runs: runs, Summary: oracle.Summarize(runs)}}
	}
	for load, want := range map[*oracle.Load]bool{nil: false, {}: true} {
		o := overviewOf(&result.Comparison{Arms: []result.Arm{arm(27, &oracle.Load{}), arm(9, &oracle.Load{}), arm(1, load)}})
		if got := o.columns[len(o.columns)-1].title == joinedTitle; got != want {
			t.Errorf("the last arm joined: %t; the time is shown: %t", want, got)
		}
	}
}
