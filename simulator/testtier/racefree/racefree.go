// Package racefree gives tests a build of heartbeat without the race detector, which slows it tenfold. It is for tests
// that count or wait; races are looked for where one node or one seed does.
package racefree

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Program builds the program for a test and returns its path.
func Program(t testing.TB) string {
	t.Helper()
	program, err := Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return program
}

// Build builds the program in dir and returns its path. It adds no compiler flags to those of the environment, so it
// shares the build cache with the calling test.
func Build(dir string) (string, error) {
	program := filepath.Join(dir, "heartbeat")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags", "-s -w", "-o", program, "heartbeat/cmd/heartbeat")
	if Detector { // `make race` enables cgo, and `make build` does not
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
	}
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%v: %w\n%s", build, err, out)
	}
	return program, nil
}
