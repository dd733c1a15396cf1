package boards

import (
	"testing"
	"time"
)

func TestOnlyALastingDifferenceFromSeveralPeersCounts(t *testing.T) {
	k := &Replicator{cfg: Config{ProbeInterval: time.Second}, alive: 3}
	for _, step := range []struct {
		name        string
		peer        uint32
		ago         time.Duration
		equal, want bool
	}{
		{"one odd peer", 1, time.Hour, false, false},
		{"a second peer", 2, 0, false, true},
		{"agreement", 1, 0, true, false},
		{"a recent difference", 1, 0, false, false},
		{"a recent difference from two", 2, 0, false, false},
	} {
		for range lastingComparisons {
			k.noteSum(step.peer, step.equal, time.Now().Add(-step.ago))
		}
		if got := k.Diverged(); got != step.want {
			t.Errorf("after %s, diverged is %v", step.name, got)
		}
	}
}
