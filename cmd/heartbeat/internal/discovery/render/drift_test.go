package render

import (
	"slices"
	"testing"
	"time"
)

func TestRepairsBackOffAndRecover(t *testing.T) {
	var d Drift
	var repairs []int64
	for s := int64(0); s < 3000; s += 3 {
		if d.Observe(true, time.Unix(s, 0)) {
			repairs = append(repairs, s)
		}
	}
	if want := []int64{0, 3, 33, 93, 213, 453, 933, 1833, 2733}; !slices.Equal(repairs, want) || !d.Persistent() {
		t.Errorf("repairs at %v, want %v; persistent: %v", repairs, want, d.Persistent())
	}
	d.Observe(false, time.Unix(3000, 0))
	d.Observe(false, time.Unix(3030, 0))
	if !d.Observe(true, time.Unix(3033, 0)) || d.Persistent() {
		t.Error("the backoff outlasts 30 s without a change")
	}
}
