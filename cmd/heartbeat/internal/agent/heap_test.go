package agent

import (
	"testing"
	"time"
)

func TestHeapPacer(t *testing.T) {
	var pacer heapPacer
	var allocated uint64
	var paused time.Duration
	now := time.Now()
	for _, phase := range []struct {
		name          string
		steps         int
		every, pauses time.Duration
		bytes         uint64
		percent       int // at its end
		releases      int
	}{
		{"a start", 1, paceEvery, 0, 2 << 20, quietPercent, 0},
		{"idle after it", 3, paceEvery, 0, 1 << 10, quietPercent, 1},
		{"a fault", 1, paceEvery, 0, 1 << 20, quietPercent, 0},
		{"idle soon after a release", 3, paceEvery, 0, 1 << 10, quietPercent, 0},
		{"sustained lookups", 5, paceEvery, 0, 20 << 20, busyPercent, 0},
		{"a gap in them", 5, paceEvery, 0, 0, busyPercent, 0},
		{"idle again", 100, paceEvery, 0, 1 << 10, quietPercent, 1},
		{"saturated cores", 1, paceEvery, 20 * time.Millisecond, 1 << 20, busyPercent, 0},
		{"idle once more", 100, paceEvery, 0, 0, quietPercent, 1},
		{"another fault", 1, paceEvery, 0, 1 << 20, quietPercent, 0},
		{"the end of a pause", 1, 12 * time.Second, 0, 0, busyPercent, 0},
	} {
		percent, releases := 0, 0
		for range phase.steps {
			now, allocated, paused = now.Add(phase.every), allocated+phase.bytes, paused+phase.pauses
			var release bool
			if percent, release = pacer.step(now, allocated, 2<<20, paused); release {
				releases++
			}
		}
		if percent != phase.percent || releases != phase.releases {
			t.Errorf("%s: the target is %d%%, after %d releases", phase.name, percent, releases)
		}
	}
}
