//go:build linux

package main

import (
	"os"
	"syscall"
	"testing"
)

func TestContextSwitchesAreThoseOfAllThreads(t *testing.T) {
	total := func() float64 {
		var used syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
			t.Fatal(err)
		}
		return float64(used.Nvcsw + used.Nivcsw)
	}
	before := total()
	got, err := contextSwitches(os.Getpid())
	if after := total(); err != nil || got < before || got > after {
		t.Errorf("got %v, %v, want %v to %v", got, err, before, after)
	}
}
