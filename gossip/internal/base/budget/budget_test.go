package budget

import (
	"testing"
	"time"
)

func TestBudget(t *testing.T) {
	var b Budget
	now := time.Now()
	sent := 0
	for range 100 {
		if b.Take(7, now) {
			sent += 7
		}
	}
	if sent != Burst/7*7 {
		t.Errorf("%d packets at once, want %d", sent, Burst/7*7)
	}
	for range 1000 { // ten seconds
		now = now.Add(10 * time.Millisecond)
		if b.Take(3, now) {
			sent += 3
		}
	}
	if most := Burst + 10*Rate; sent > most || sent < most-10 {
		t.Errorf("%d packets in ten seconds, want %d", sent, most)
	}
	if b.Take(Burst+1, now.Add(time.Hour)) {
		t.Error("more than a burst passed")
	}
}
