package clock

import (
	"testing"
	"time"
)

func TestMachineGoesForward(t *testing.T) {
	began, before := time.Now(), Machine.Now() // the real interval must enclose the measured one
	if before <= 0 {
		t.Fatalf("the machine has run for %v", before)
	}
	deadline := time.NewTimer(50 * time.Millisecond)
	<-deadline.C
	passed, real := Machine.Now()-before, time.Since(began)
	// Windows counts in steps of 16 ms.
	if passed < 30*time.Millisecond || passed > real+20*time.Millisecond {
		t.Errorf("the clock went on by %v in %v", passed, real)
	}
	if a, b := Machine.ID(), Machine.ID(); a != b {
		t.Errorf("the run of the machine has the names %q and %q", a, b)
	}
}
