package simulator

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual"
	reports "heartbeat/simulator/report"
	"heartbeat/simulator/scenario"
)

// busyMachine reports an unplanned pause in some seeds.
type busyMachine struct {
	virtual.Engine
	seeds []uint64
}

func (b *busyMachine) Play(
	ctx context.Context, sc *scenario.Scenario, seed uint64, rec engine.Recorder, passed func(time.Duration),
) (engine.Measures, error) {
	m, err := b.Engine.Play(ctx, sc, seed, rec, passed)
	if slices.Contains(b.seeds, seed) {
		rec.(engine.PauseRecorder).Unplanned(engine.Pause{Node: 1, At: time.Second, For: 9 * time.Second})
	}
	return m, err
}

func TestOnlyDisturbedFailuresAreInconclusive(t *testing.T) {
	for _, tt := range []struct {
		pause     string
		disturbed []uint64
		headline  string
	}{
		{"15s", []uint64{1, 2}, "INCONCLUSIVE"},
		{"15s", []uint64{1}, "DOES NOT HOLD"},
		{"1s", []uint64{1, 2}, "HOLDS"},
	} {
		e := threeNodes(t, "seeds: 1-2\nduration: 17s\ntimeline: [{at: 1s, for: "+tt.pause+", pause: n2}]\nexpect: [{false_positives: 0}]")
		res, err := Run(t.Context(), e, Options{Engine: &busyMachine{virtual.Engine{T: t}, tt.disturbed}})
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := reports.Terminal(&out, res, reports.Options{}); err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(out.String(), tt.headline) || !strings.Contains(out.String(), "in seed 1, n2 was paused for 9.0s at 1.0s") {
			t.Errorf("%+v:\n%s", tt, &out)
		}
	}
}
