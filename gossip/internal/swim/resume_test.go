package swim

import (
	"testing"
	"time"
)

// A host without a hardware clock boots in 1970.
func TestPausesAtAnyDate(t *testing.T) {
	const gap, recent = 10 * time.Second, 15 * time.Second
	for _, boot := range []time.Time{{}, time.Unix(-5, 0), time.Unix(0, 0), time.Unix(3, 0), time.Unix(1<<33, 0)} {
		var p pauses
		for _, step := range []struct {
			at      time.Duration
			resumed bool
		}{{0, false}, {5 * time.Second, false}, {20 * time.Second, true}, {29 * time.Second, true}, {36 * time.Second, false}} {
			now := boot.Add(step.at)
			p.note(now, true, gap)
			if got := p.resumedBetween(now, 0, recent); got != step.resumed {
				t.Errorf("%s after a boot at %s: resumed is %v", step.at, boot.UTC(), got)
			}
		}
	}
}
