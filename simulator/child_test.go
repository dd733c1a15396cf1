package simulator

import (
	"os"
	"path/filepath"
	"testing"

	"heartbeat/simulator/racefree"
)

// childOptions runs each seed in a child process. With HEARTBEAT_BIN, which `make test-long` sets, that is the
// replayer, so a failure repeats. Without it, each run has another goroutine schedule.
func childOptions(t *testing.T) Options {
	t.Helper()
	if bin := os.Getenv("HEARTBEAT_BIN"); bin != "" {
		return Options{Replayer: filepath.Join(filepath.Dir(bin), ReplayerName)}
	}
	if racefree.Detector {
		return Options{Child: []string{racefree.Program(t), "simulate", "child"}}
	}
	t.Setenv("SIMULATOR_CHILD", "1")
	return Options{Child: []string{os.Args[0]}}
}
