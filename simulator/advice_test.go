package simulator

import (
	"flag"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/testtier"
)

func TestCandidatesFollowTheReason(t *testing.T) {
	for _, tt := range []struct {
		name, pause string
		set         []string
		helps       string
	}{
		{"frozen host", "for: 10s, pause: {node: n2, machine: true}", nil, "verdict.silence="},
		{"paused process", "for: 10s, pause: {node: n2}", nil, "verdict.stall="},
		{"bad setting", "for: 4s, pause: {node: n2, machine: true}", []string{"verdict.silence=1ms"}, "verdict.silence="},
		{"rejecting cut", "for: 3s, partition: {groups: [n2], reject: true}", nil, "verdict.restart="},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e, err := Parse("test.yaml", []byte(`version: 1
name: test
cluster: {nodes: 4, warmup: 35s}
network: {latency: 1ms}
seeds: 1-2
duration: 35s
timeline: [{at: 1s, `+tt.pause+`}]
expect: [{no_verdicts: true}]`), tt.set...)
			if err != nil {
				t.Fatal(err)
			}
			res, err := Run(t.Context(), e, Options{T: t})
			if err != nil {
				t.Fatal(err)
			}
			if sets := e.candidates(&res.Checks[0], res.Settings); len(sets) == 0 || !strings.HasPrefix(sets[0], tt.helps) {
				t.Errorf("candidates %q, want %q first", sets, tt.helps)
			}
		})
	}
}

// frozenFor runs three nodes, one of which is frozen, and returns the result.
func frozenFor(t *testing.T, seconds float64, seeds string) (*Experiment, *result.Result) {
	t.Helper()
	e, err := Parse("test.yaml", fmt.Appendf(nil, `version: 1
name: test
cluster: {nodes: 3, warmup: 1s, join: {converged: true}}
network: {latency: 1ms}
seeds: %s
duration: %vs
timeline: [{at: 1s, for: %vs, pause: {node: n2, machine: true}}]
expect: [{no_verdicts: true}]`, seeds, math.Ceil(seconds)+2, seconds))
	if err != nil {
		t.Fatal(err)
	}
	res, err := Run(t.Context(), e, Options{T: t})
	if err != nil {
		t.Fatal(err)
	}
	return e, res
}

func TestAdviceIsTestedOnFreshSeeds(t *testing.T) {
	testtier.System(t)
	adviceFor := func(seconds float64, cpu oracle.Number) *oracle.Advice {
		e, res := frozenFor(t, seconds, "1-2")
		res.CPU = cpu
		if err := Advise(t.Context(), e, res, Options{T: t}); err != nil {
			t.Fatal(err)
		}
		return res.Checks[0].Advice
	}
	a := adviceFor(10, 0.01)
	if !strings.HasPrefix(a.Helps, "verdict.silence=") || !strings.HasPrefix(a.Test.Seeds, "3-") || a.Test.Costs[0].Name != "host_detection_p50" {
		t.Errorf("a freeze of 10 s: %+v, %+v", a, a.Test)
	}
	if a := adviceFor(60, 0.01); a.Helps != "" || a.Compare != "" || len(a.Tried) != 3 {
		t.Errorf("a freeze that outlasts every candidate: %+v", a)
	}
	if a := adviceFor(10, 4); a.Helps != "" || !strings.HasPrefix(a.Compare, "verdict.silence=") {
		t.Errorf("runs that take long: %+v", a)
	}
}

func TestCostIncludesAKilledProcess(t *testing.T) {
	e, res := frozenFor(t, 1, "1")
	a := &adviser{e: e, opts: Options{T: t}}
	costs, err := a.costs(t.Context(), "verdict.restart=3s", res, res)
	if !slices.ContainsFunc(costs, func(c oracle.Cost) bool { return c.Name == "process_detection_p50" && c.After >= 3 }) {
		t.Errorf("got %+v, %v", costs, err)
	}
}

var adviceScenarios = flag.Int("advice-scenarios", 2, "how many failing scenarios TestNoAdviceForAnIdleSetting generates")

// Without exact replay, every trial is a new sample. Freezes near the timeout fail by chance, and so pass by chance.
func TestNoAdviceForAnIdleSetting(t *testing.T) {
	testtier.System(t)
	advised, nominated := 0, 0
	for i, failing := 0, 0; failing < *adviceScenarios; i++ {
		e, res := frozenFor(t, 5.6+float64(i%10)/10, fmt.Sprint(1000+i))
		if res.Holds() {
			continue
		}
		failing++
		if err := advise(t.Context(), e, res, Options{T: t}, [][]string{{"members.max=9999", "sessions.grace=77s"}}); err != nil {
			t.Fatal(err)
		}
		if a := res.Checks[0].Advice; a.Helps != "" {
			advised++
		} else if a.Compare != "" {
			nominated++
		}
	}
	t.Logf("of %d scenarios, %d got advice and %d a command to compare", *adviceScenarios, advised, nominated)
	if limit := math.Ceil(adviceSignificance * float64(*adviceScenarios)); float64(advised) > limit {
		t.Errorf("%d of %d scenarios got advice", advised, *adviceScenarios)
	}
}

func TestChanceOfGain(t *testing.T) {
	for _, tt := range []struct {
		before, after []float64
		want          float64
	}{
		{[]float64{1, 1, 1, 1, 0}, []float64{0, 0, 0, 1, 0}, 1.0 / 8},
		{[]float64{1, 1, 1, 0}, []float64{0, 0, 0, 1}, 5.0 / 16},
		{[]float64{0, 0, 0, 1}, []float64{1, 1, 1, 0}, 1},
	} {
		if got := chanceOfGain(tt.before, tt.after); math.Abs(got-tt.want) > 1e-9 {
			t.Errorf("%v to %v: p = %v, want %v", tt.before, tt.after, got, tt.want)
		}
	}
}
