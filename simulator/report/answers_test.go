package report

import (
	"strings"
	"testing"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

func TestBetterAndWorseLookDifferent(t *testing.T) {
	arm := func(label string, falseRuns int) result.Arm {
		runs := make([]oracle.RunResult, 12)
		for i := range runs {
			if runs[i].Seed = uint64(i); i < falseRuns {
				runs[i].Verdicts.FalseHealthy.Healthy = 1
			}
		}
		return result.Arm{Label: label, Result: &result.Result{Runs: runs, Summary: oracle.Summarize(runs)}}
	}
	good, bad := arm("relays", 0), arm("direct", 10)
	for _, tt := range []struct {
		a, b          result.Arm
		kind, figures string
	}{
		{good, bad, "bad", "direct: false positives 0 -> 10"},
		{bad, good, "good", "relays: false positives 10 -> 0"},
		{good, arm("rare", 1), "warn", "rare: false positives 0 -> 1 (may be chance)"},
		{good, arm("same", 0), "warn", "same: no clear difference from relays"},
	} {
		c := &result.Comparison{
			Arms: []result.Arm{tt.a, tt.b}, Against: []oracle.Comparison{oracle.Compare(tt.a.Result.Runs, tt.b.Result.Runs)},
		}
		if b := comparisonBanner(c); b.Kind != tt.kind || b.Text != tt.figures {
			t.Errorf("got %+v, want %s and %q", b, tt.kind, tt.figures)
		}
	}
}

func TestAGainThatMissesADeadHostIsATradeOff(t *testing.T) {
	runs := func(falsePositives, undetected int) *result.Result {
		r := &result.Result{Runs: make([]oracle.RunResult, 12)}
		for i := range r.Runs {
			r.Runs[i] = oracle.RunResult{Seed: uint64(i), Crashes: []oracle.Crash{{Undetected: undetected}}}
			r.Runs[i].Verdicts.FalseFrozen.Healthy = falsePositives
		}
		r.Summary = oracle.Summarize(r.Runs)
		return r
	}
	a, b := result.Arm{Result: runs(1, 0), Extra: runs(0, 0)}, result.Arm{Result: runs(0, 0), Extra: runs(0, 1)}
	got := comparisonBanner(&result.Comparison{
		Arms:         []result.Arm{a, b},
		Against:      []oracle.Comparison{oracle.Compare(a.Result.Runs, b.Result.Runs)},
		AgainstExtra: []oracle.Comparison{oracle.CompareVerdicts(a.Extra.Runs, b.Extra.Runs)},
	})
	if got.Kind != "warn" || !strings.HasSuffix(got.Text, "false positives 12 -> 0; extra: crashes that a node missed 0 -> 12") {
		t.Errorf("got %+v", got)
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

func TestAbortedRunsMeasureNothing(t *testing.T) {
	r := &result.Result{Summary: oracle.Summary{Runs: 1, BrokenOff: 1}, Checks: []oracle.Outcome{{Text: "Aborted."}}}
	if b := resultBanner(r); b.Kind != "bad" || !strings.HasPrefix(b.Text, "1 run aborted; nothing was measured") {
		t.Errorf("got %+v", b)
	}
	if got := overviewOf(&result.Comparison{Arms: []result.Arm{{Result: r}}}).columns[0].readings[0].text; got != "not measured" {
		t.Errorf("false positives: %s", got)
	}
}

func TestSuspicionsInFewSeedsDecideNothing(t *testing.T) {
	arm := func(suspicions int) result.Arm {
		counts := []oracle.CountSummary{{Name: "refutations", Total: suspicions}}
		return result.Arm{Result: &result.Result{Summary: oracle.Summary{Runs: 1, Counts: counts}}}
	}
	for seeds, want := range map[int]string{3: "no clear difference", 12: "suspicions refuted 6 -> 0"} {
		got := comparisonBanner(&result.Comparison{
			Arms: []result.Arm{arm(6), arm(0)},
			Against: []oracle.Comparison{{RunsA: seeds, RunsB: seeds, Paired: true, Rows: []oracle.Row{
				{Name: "false_suspicions", A: 6, Test: "poisson", Real: true}, {Name: "packets_out", Test: "permutation"},
			}}},
		})
		if !strings.Contains(got.Text, want) {
			t.Errorf("%d seeds: got %+v, want %s", seeds, got, want)
		}
	}
}

func TestExpectationsThatHoldNameVerdictsOnRunningNodes(t *testing.T) {
	arm := func(label string, justified int) result.Arm {
		runs := make([]oracle.RunResult, 1)
		runs[0].Verdicts.Justified.Healthy = justified
		return result.Arm{Label: label, Result: &result.Result{Runs: runs, Checks: []oracle.Outcome{{Holds: true}}}}
	}
	got := missedExpectations([]result.Arm{arm("for=1s", 0), arm("for=3s", 7)})[0].Text
	if want := "hold in every row, but they permit 7 verdicts on running nodes, with for=3s"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJustifiedVerdictsAreNoGain(t *testing.T) {
	arm := func(wrong, justified int) result.Arm {
		runs := make([]oracle.RunResult, 12)
		for i := range runs {
			runs[i].Seed, runs[i].Verdicts.FalseHealthy.Healthy, runs[i].Verdicts.Justified.Healthy = uint64(i), wrong, justified
		}
		return result.Arm{Label: "lossy", Result: &result.Result{Runs: runs, Summary: oracle.Summarize(runs)}}
	}
	a, b := arm(1, 0), arm(0, 10)
	got := comparisonBanner(&result.Comparison{Arms: []result.Arm{a, b}, Against: []oracle.Comparison{oracle.Compare(a.Result.Runs, b.Result.Runs)}})
	if *got != (banner{Kind: "warn", Text: "lossy: running nodes declared failed 12 -> 120"}) {
		t.Errorf("got %+v", got)
	}
}

func TestAMedianDoesNotHideItsTail(t *testing.T) {
	times := []oracle.TimeSummary{{Name: "host_detection", Values: 9, P50: oracle.Estimate{Value: 6}, Max: 118}}
	o := overviewOf(&result.Comparison{Arms: []result.Arm{{Result: &result.Result{Summary: oracle.Summary{Runs: 1, Times: times}}}}})
	if got := o.columns[1].readings[0].cell(); got != "6.0s, slowest 118s" {
		t.Error(got)
	}
}

func TestSimilarHidesNoRow(t *testing.T) {
	usual := reading{value: 6, measured: true, text: "6.0s"}
	for other, want := range map[reading]bool{
		usual:       true,
		{text: "-"}: false,
		{value: 6, measured: true, remark: ", slowest 24.2s"}: false,
	} {
		got := similarText([]armColumn{{measure{seconds: true}, []reading{usual, other}}})
		if (got != "") != want {
			t.Errorf("beside %+v: got %q", other, got)
		}
	}
}
