package report

import (
	"strings"
	"testing"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

func TestHeadlineClaimsOnlyADetectedSplit(t *testing.T) {
	const detected, some = "The split was detected, and no reachable", "Some nodes were declared failed while cut off"
	for name, tt := range map[string]struct {
		partitions []oracle.Partition
		brief      int
		want       string
	}{
		"a blip, then a split":       {[]oracle.Partition{{Undetected: 8}, {Detected: 12}}, 0, detected},
		"one verdict is missing":     {[]oracle.Partition{{Detected: 11, Undetected: 1}}, 0, detected},
		"only one side noticed":      {[]oracle.Partition{{Detected: 6, Undetected: 6}}, 0, some},
		"verdicts after the repair":  {[]oracle.Partition{{Undetected: 12}}, 0, some},
		"verdicts in a brief outage": {[]oracle.Partition{{Detected: 12}}, 12, some},
	} {
		runs := []oracle.RunResult{{Partitions: tt.partitions}}
		runs[0].Verdicts.Justified.Healthy = 12
		runs[0].Verdicts.Brief = tt.brief
		if got := headlineText(&result.Result{Runs: runs, Summary: oracle.Summarize(runs)}); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestHeadlineClaimsOnlyDetectedCrashes(t *testing.T) {
	seen := oracle.Crash{Times: []oracle.Number{1}}
	for other, want := range map[*oracle.Crash]bool{&seen: true, {Times: seen.Times, Undetected: 1}: false, {}: false} {
		runs := []oracle.RunResult{{Crashes: []oracle.Crash{seen, *other}}}
		got := headlineText(&result.Result{Runs: runs, Summary: oracle.Summarize(runs)})
		if strings.HasPrefix(got, "Every crash was detected") != want {
			t.Errorf("with %+v: %s", other, got)
		}
	}
}

func TestHeadlineAdmitsLateVerdicts(t *testing.T) {
	r := &result.Result{Faults: []result.Fault{{Rows: []result.Row{{Late: 2}, {Late: 9, Inherited: true}}}}}
	if got := reachableText(r); got != "2 verdicts came after the fault had ended" {
		t.Error(got)
	}
}
