//go:build unix

// Package scripts has only the tests of the shell scripts beside it.
package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestPartsNeverCallsASkippedPartPassed(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "Makefile"), []byte("good:\n\t@test '$(X)' = 1\nbad:\n\t@false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	script, _ := filepath.Abs("parts.sh")
	for _, c := range []struct {
		ci, part, want string
		fails          bool
	}{
		{"", "good X=1 needs sh $PATH", "passed  make good X=1 (", false},
		{"", "bad", "FAILED  make bad (", true},
		{"", "bad needs no-such-program $NOT_SET", "skipped make bad: needs no-such-program $NOT_SET", false},
		{"true", "bad needs no-such-program", "skipped make bad", true},
	} {
		cmd := exec.Command(script, c.part, "good X=1")
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "CI=" + c.ci}
		out, err := cmd.CombinedOutput()
		if !strings.Contains(string(out), c.want) || !strings.Contains(string(out), "passed  make good") || (err != nil) != c.fails {
			t.Errorf("%q with CI=%q: %v\n%s", c.part, c.ci, err, out)
		}
	}
}

func TestSummaryHasAnErrorFromTheEndOfALongFailure(t *testing.T) {
	dir := t.TempDir()
	const makefile = "bad:\n\t@echo '--- FAIL: TestLong'; seq 100; echo '    heartbeat: the cause'; false\n"
	if err := os.WriteFile(filepath.Join(dir, "Makefile"), []byte(makefile), 0o600); err != nil {
		t.Fatal(err)
	}
	script, _ := filepath.Abs("parts.sh")
	cmd := exec.Command(script, "bad")
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH")}
	out, _ := cmd.CombinedOutput() // the part fails
	if _, summary, _ := strings.Cut(string(out), "=== summary"); !strings.Contains(summary, "heartbeat: the cause") {
		t.Errorf("the summary lacks the error:\n%s", out)
	}
}
