// Package testtier assigns tests to `make test` or `make test-system`.
//
// A test belongs to `make test` unless it calls System. A plain `go test` runs a system test only if -run selects it.
// A file that has only system tests also has the build tag "system", so that `make test` does not compile it.
package testtier

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// assigned holds the names of the tests and subtests that have called System.
var assigned sync.Map

// System assigns a test to `make test-system`, because it runs long or needs more than Go and make. It skips the test
// in `make test`, with -short and without -run, so call it before starting anything.
//
// The call must be written in the Test function or in one of its closures, not in a helper: scripts/test.sh selects
// system tests by reading the source, and a test that it misses would run in neither tier.
func System(t testing.TB) {
	t.Helper()
	test, _, _ := strings.Cut(t.Name(), "/")
	pc, _, _, _ := runtime.Caller(1)
	caller, _, _ := strings.Cut(runtime.FuncForPC(pc).Name(), "-range")
	if !strings.Contains(caller+".", "."+test+".") {
		t.Fatalf("call testtier.System in %s itself, not in %s, or `make test-system` will not find it", test, caller)
	}
	assigned.Store(t.Name(), true)
	if testing.Short() || os.Getenv("TEST_SKIP_SYSTEM") != "" || !selected() {
		t.Skip("runs in `make test-system`, or when -run selects it")
	}
}

// selected reports whether the user has asked for tests by name.
var selected = func() bool { return flag.Lookup("test.run").Value.String() != "" }

// Need skips a system test if the machine lacks something. With CI=true it fails the test instead.
// It also fails any test that has not called System, which keeps `make test` independent of the machine.
func Need(t testing.TB, ok bool, what string) {
	t.Helper()
	switch {
	case !isSystem(t.Name()):
		t.Fatalf("this test needs %s, so it must begin with testtier.System(t)", what)
	case ok:
	case os.Getenv("CI") == "true":
		t.Fatalf("CI=true, and this test needs %s", what)
	default:
		t.Skipf("SKIPPED: this test needs %s", what)
	}
}

// NeedProgram is Need for a program in PATH. It returns the program's path.
func NeedProgram(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	Need(t, err == nil, name+" in PATH")
	return path
}

// isSystem reports whether the named test or one of its parents has called System.
func isSystem(name string) bool {
	if _, ok := assigned.Load(name); ok {
		return true
	}
	parent, _, nested := strings.CutLast(name, "/")
	return nested && isSystem(parent)
}

// ShortenTempDir replaces a long TMPDIR, as that of macOS, so that a Unix socket's path fits into t.TempDir. Call it in
// TestMain.
func ShortenTempDir() {
	short, err := filepath.EvalSymlinks("/tmp")
	if err == nil && len(os.TempDir()) > len("/private/tmp") {
		_ = os.Setenv("TMPDIR", short) // the name is valid
	}
}
