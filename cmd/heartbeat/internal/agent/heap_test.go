package agent

import (
	"testing"
	"time"
)

func TestHeapPacer(t *testing.T) {
	var pacer heapPacer
	var allocated uint64
	now := time.Now()
	for _, step := range []struct {
		name    string
		after   time.Duration
		bytes   uint64
		percent int
		release bool
	}{
		{"a start", 0, 2 << 20, quietPercent, false},
		{"idle after it", paceEvery, 10 << 10, quietPercent, true},
		{"a fault", paceEvery, 1 << 20, quietPercent, false},
		{"idle soon after a release", paceEvery, 10 << 10, quietPercent, false},
		{"sustained lookups", paceEvery, 20 << 20, busyPercent, false},
		{"a gap in them", paceEvery, 0, busyPercent, false},
		{"idle again", busyFor, 0, quietPercent, true},
		{"idle without garbage", time.Hour, 10 << 10, quietPercent, false},
	} {
		now, allocated = now.Add(step.after), allocated+step.bytes
		if percent, release := pacer.step(now, allocated, 2<<20); percent != step.percent || release != step.release {
			t.Errorf("%s: the target is %d%%, and release is %v", step.name, percent, release)
		}
	}
}
