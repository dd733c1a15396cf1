//go:build linux

package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

func TestPauseBetweenTwoClocksShiftsNothing(t *testing.T) {
	wall, want, calls := time.Now(), now(), 0
	got := onRunClock(wall, func() time.Duration {
		at := now()
		if calls++; calls == 1 {
			at -= time.Minute // as if the process had been paused since it read this
		}
		return at
	})
	if (got - want).Abs() > 30*time.Second {
		t.Errorf("the time is off by %v", got-want)
	}
}

// tellTime is the program whose clock TestClockFaultsTakeEffect sets. It answers each line with the time.
func tellTime() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		fmt.Println(time.Now().Unix())
	}
}

func TestClockFaultsTakeEffect(t *testing.T) {
	testtier.System(t)
	if clockFaults() == nil {
		t.Skip("chaos has no clock faults on this architecture")
	}
	defer func(path string) { *program = path }(*program)
	*program = self()
	image, err := os.ReadFile(*program)
	noError(t, err)
	path := filepath.Join(t.TempDir(), "program")
	noError(t, os.WriteFile(path, image, 0o755))
	var pids []int
	var clocks []func() time.Duration
	for _, by := range []time.Duration{35 * time.Minute, -3 * time.Minute, 0} {
		noError(t, shiftClock(path, by, func() []int { return pids }))
		cmd := exec.CommandContext(t.Context(), path)
		cmd.Env = []string{roleVariable + "=clock"}
		in, err := cmd.StdinPipe()
		noError(t, err)
		out, err := cmd.StdoutPipe()
		noError(t, err)
		noError(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() })
		pids, clocks = append(pids, cmd.Process.Pid), append(clocks, func() time.Duration {
			var seconds int64
			fmt.Fprintln(in)
			_, err := fmt.Fscanln(out, &seconds)
			noError(t, err)
			return time.Until(time.Unix(seconds, 0))
		})
		for i, clock := range clocks { // the last has just started, and the others were running
			if got := clock(); (got - by).Abs() > time.Minute {
				t.Errorf("process %d is off by %v, want %v", i, got, by)
			}
		}
	}
}
