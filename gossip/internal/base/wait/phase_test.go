package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimersOfOnePhaseFireTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		phase, began := NewPhase(), time.Now()
		for _, step := range []struct{ work, period, firesAt time.Duration }{
			{17 * time.Millisecond, time.Second, time.Second},
			{0, time.Second, 2 * time.Second},
			{2500 * time.Millisecond, time.Second, 5 * time.Second},
			{time.Millisecond, 2 * time.Second, 6 * time.Second},
		} {
			For(t.Context(), step.work)
			For(t.Context(), phase.Until(step.period))
			if got := time.Since(began); got != step.firesAt {
				t.Errorf("%+v: it fired at %v", step, got)
			}
		}
		if got := (Phase{}).Until(time.Second); got != time.Second {
			t.Errorf("without a phase, a period of 1s lasts %v", got)
		}
	})
}
