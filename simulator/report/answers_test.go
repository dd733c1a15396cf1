package report

import (
	"strings"
	"testing"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

func TestBetterAndWorseLookDifferent(t *testing.T) {
	arm := func(label string, falseRuns int) result.Arm {
		runs := make([]oracle.RunResult, 12)
		for i := range runs {
			if runs[i].Seed = uint64(i); i < falseRuns {
				runs[i].Verdicts.FalseHealthy.Healthy = 1
			}
		}
		return result.Arm{Label: label, Result: &result.Result{Runs: runs}}
	}
	good, bad := arm("relays", 0), arm("direct", 10)
	for _, tt := range []struct {
		a, b        result.Arm
		kind, point string
	}{
		{good, bad, "bad", "With direct, 10 of 12 runs had a false positive; with relays, no run."},
		{bad, good, "good", "With relays, no run had a false positive; with direct, 10 of 12 runs."},
	} {
		c := &result.Comparison{
			Arms: []result.Arm{tt.a, tt.b}, Against: []oracle.Comparison{oracle.Compare(tt.a.Result.Runs, tt.b.Result.Runs)},
		}
		if b, points := comparisonBanner(c), comparisonPoints(c); b.Kind != tt.kind || len(points) != 1 || points[0].Text != tt.point {
			t.Errorf("got %+v and %+v, want %s and %q", b, points, tt.kind, tt.point)
		}
	}
}

func TestSweepNamesTheCheapestFastValue(t *testing.T) {
	point := func(label string, detection, packets oracle.Number) result.Arm {
		return result.Arm{Label: label, Result: &result.Result{Summary: oracle.Summary{
			Times:  []oracle.TimeSummary{{Name: "host_detection", Values: 1, P50: oracle.Estimate{Value: detection}}},
			Levels: []oracle.LevelSummary{{Name: "packets_out", Median: oracle.Estimate{Value: packets}}},
		}}}
	}
	points := sweepPoints(&result.Sweep{Points: []result.Arm{point("i=1s", 15, 10), point("i=5s", 15.5, 3), point("i=20s", 35, 1)}})
	if len(points) != 3 || !strings.HasPrefix(points[0].Text, "i=5s sends the fewest") {
		t.Errorf("got %+v", points)
	}
}

func TestLoadSaysWhetherItIsFlat(t *testing.T) {
	for want, large := range map[string]oracle.Rates{
		"load per node is flat":                     {PacketsOut: 2.1, BytesOut: 105},
		"load per node grows":                       {PacketsOut: 4, BytesOut: 200},
		"packets per node are flat, but bytes grow": {PacketsOut: 2, BytesOut: 900},
	} {
		b := loadBanner(&result.LoadCurve{Points: []result.LoadPoint{
			{Nodes: 10, Seeds: 1, MessagesPerNode: 2, UDP: oracle.Rates{PacketsOut: 2, BytesOut: 100}},
			{Nodes: 100, Seeds: 1, MessagesPerNode: large.PacketsOut, UDP: large},
		}})
		if b.Word != want {
			t.Errorf("got %q, want %q", b.Word, want)
		}
	}
}
