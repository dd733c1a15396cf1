//go:build unix && system

package e2e

import (
	"os"
	"os/exec"
	"testing"

	"heartbeat/simulator/testtier"
)

// The default measurement takes minutes, but its first answer must not.
func TestLoadAnswersEarly(t *testing.T) {
	testtier.System(t)
	cmd := exec.Command(program, "simulate", "load")
	var out syncBuffer
	cmd.Stdout = &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt) // it stops its own child process
		_ = cmd.Wait()
	})
	for _, want := range []string{"of CPU time", "--nodes 10,30,100 --faults none", "10 nodes: "} {
		eventually(t, func() error { return out.contains(want) })
	}
}
