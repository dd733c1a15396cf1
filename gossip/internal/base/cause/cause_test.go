package cause

import (
	"testing"
	"time"
)

func TestSpanUpIsAnUpperBound(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "1s", time.Second: "1s", 3001 * time.Millisecond: "4s", 121 * time.Second: "3m", 121 * time.Minute: "3h",
	} {
		if got := SpanUp(d); got != want {
			t.Errorf("SpanUp(%v) = %s, want %s", d, got, want)
		}
	}
}
