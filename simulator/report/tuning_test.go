package report

import (
	"math"
	"testing"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

func TestTunedBannerSaysOnlyWhatWasMeasured(t *testing.T) {
	never := oracle.Number(math.Inf(1))
	for _, tt := range []struct {
		before, after result.TunePoint
		want          string
	}{
		{result.TunePoint{DeadHost: 6, Hung: 6}, result.TunePoint{DeadHost: 3, Hung: 6},
			"A dead host is failed after 3.0s instead of 6.0s, with no wrong verdict"},
		{result.TunePoint{DeadHost: 6, Hung: 6, Wrong: 2}, result.TunePoint{DeadHost: never, Hung: 6},
			"A dead host was not failed before the runs ended, which prevents 2 wrong verdicts"},
		{result.TunePoint{DeadHost: never, Hung: 6}, result.TunePoint{DeadHost: 3, Hung: 6},
			"A dead host is now failed after 3.0s, with no wrong verdict"},
		// The search has not tested the current settings, because one time is clearly shorter.
		{result.TunePoint{DeadHost: 6, Hung: 6}, result.TunePoint{DeadHost: 8, Hung: 5},
			"A dead host is failed after 8.0s instead of 6.0s, with a margin for fresh seeds and longer faults"},
	} {
		got := tunedBanner(&result.TunedArm{Outcome: result.TuneChange, Before: &tt.before, After: &tt.after})
		if got.Text != tt.want {
			t.Errorf("%q, want %q", got.Text, tt.want)
		}
	}
}
