package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// A change to mutated lines must update the patch. Otherwise only the next `make mutations` would notice.
func TestPatchesApply(t *testing.T) {
	t.Chdir("../..")
	for _, dir := range []string{patches, agentPatches} {
		if _, err := choose(dir, nil); err != nil {
			t.Error(err)
		}
	}
}

func TestOnlyATimelyViolationCountsInTheSimulation(t *testing.T) {
	const found = "    search_test.go:9: VIOLATION of job-once with seed 7: at 60.0 s, n1 and n2 executed the run\n"
	for _, c := range []struct {
		output string
		cpu    time.Duration
		caught bool
	}{
		{found, time.Minute, true},
		{found, 3 * time.Minute, false},
		{"the check in the file's name never applied", time.Second, false},
	} {
		if _, err := judgeSimulation([]byte(c.output), c.cpu); (err == nil) != c.caught {
			t.Errorf("%q after %v: got %v", c.output, c.cpu, err)
		}
	}
}

func TestApply(t *testing.T) {
	const source, header = "package p\na\nb\n\nc\nb\n", "Breaks p.\n\n--- a/p.go\n+++ b/p.go\n@@ -90,1 +90,1 @@\n"
	for _, c := range []struct{ name, patch, want string }{
		{"moved lines", header + "-a\n+x\n", "package p\nx\nb\n\nc\nb\n"},
		{"context", header + "-b\n+x\n\n c\n", "package p\na\nx\n\nc\nb\n"},
		{"two hunks", header + "-a\n@@\n c\n+x", "package p\nb\n\nc\nx\nb\n"},
		{"BOM and CRLF", "\ufeff" + strings.ReplaceAll(header+"-a\n+x\n", "\n", "\r\n"), "package p\nx\nb\n\nc\nb\n"},
		{"ambiguous", header + "-b\n", "2 times"},
		{"part of a line", header + "-p\n", "0 times"},
		{"no diff", "Breaks p.\n", "no unified diff"},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"p.go": source, "m.patch": c.patch} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		var files map[string]string
		m, err := readMutation(filepath.Join(dir, "m.patch"))
		if err == nil {
			files, err = m.apply(dir)
		}
		if got := files[filepath.Join(dir, "p.go")]; got != c.want && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %q, %v; want %q", c.name, got, err, c.want)
		}
	}
}

func TestOnlyTheExpectedViolationCounts(t *testing.T) {
	m := &mutation{expect: regexp.MustCompile("^jobs: .*twice")}
	for _, c := range []struct {
		code   int
		output string
		caught bool
	}{
		{1, "[ 9.0] vip: VIOLATION: both\n[ 9.0] jobs: VIOLATION: a ran twice\nchaos: FAIL", true},
		{1, "[ 9.0] vip: VIOLATION: both\n[ 9.0] jobs: none ran twice\nchaos: FAIL", false},
		{2, "chaos: NO VERDICT: run as root", false},
		{0, "chaos: PASS", false},
	} {
		if _, err := m.verdict(c.code, c.output); (err == nil) != c.caught {
			t.Errorf("%q: got %v", c.output, err)
		}
	}
}
