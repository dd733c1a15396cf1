//go:build system

package simulator

import (
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// partialFaults runs the scenarios in testdata/partial whose name matches the pattern.
func partialFaults(t *testing.T, pattern string) {
	files, err := filepath.Glob("testdata/partial/" + pattern + ".yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d scenarios: %v", len(files), err)
	}
	for _, name := range files {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".yaml"), func(t *testing.T) {
			e, err := Load(name, nil)
			if err != nil {
				t.Fatal(err)
			}
			holds(t, e)
		})
	}
}

func TestOneRelayIsEnough(t *testing.T) {
	testtier.System(t)
	partialFaults(t, "one-relay")
}

func TestPartialFaultsHold(t *testing.T) {
	testtier.System(t)
	partialFaults(t, "*")
}
