//go:build unix

// Package release has only the tests of run.sh, which is "make release".
package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// fakeSteps note their names in the file reports/ran.
const fakeSteps = `
platform=fake
has() { [ -e "reports/$1" ]; }
note() { echo "$1" >>reports/ran; }
check() { note check; ! grep -q bug code/main; }
draw() { note draw; cp code/main table.md; }
steps() {
	inputs=code/ step check check
	inputs="code/ :!*_test" outputs="cat table.md" step draw draw
	inputs=code/ needs=rival step compare note compare
	inputs=code/ step build make build
	inputs=. step read eval 'note read; eval "${DURING:-}"'
}
`

const fakeMakefile = "build:\n\t@echo build >>reports/ran\n"

func shell(t *testing.T, dir, script string) (output string, code int) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CI=", "MAKEFLAGS=", "GIT_CONFIG_GLOBAL=/dev/null")
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func fakeRepository(t *testing.T) string {
	t.Helper()
	runner, err := os.ReadFile("run.sh")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"scripts/release/run.sh": string(runner), "scripts/release/steps.sh": fakeSteps, "Makefile": fakeMakefile,
		".gitignore": "/reports/\n", "code/main": "1\n", "table.md": "1\n", "guide.md": "text\n",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o777); err != nil {
			t.Fatal(err)
		}
	}
	const initialize = "mkdir reports; git init -q; git config user.name test; git config user.email test@example.test\n" +
		"git add -A; git commit -qm First"
	if out, code := shell(t, dir, initialize); code != 0 {
		t.Fatal(out)
	}
	return dir
}

// Each case continues from the one before it. HEAD in a row stands for the current commit.
func TestOnlyOutdatedStepsRun(t *testing.T) {
	testtier.System(t)
	testtier.NeedProgram(t, "git")
	testtier.NeedProgram(t, "bash")
	dir := fakeRepository(t)
	for _, tc := range []struct {
		name, before, steps, ran string
		code                     int
		rows                     []string
	}{
		{name: "a selection", steps: "draw", ran: "draw", rows: []string{"check | - | not run |", "draw | HEAD | passed ("}},
		{name: "the rest", ran: "check build read",
			rows: []string{"draw | HEAD | passed earlier", "compare | - | skipped: needs rival", "4 of 5"}},
		{name: "a skip in CI", before: "export CI=true", code: 1},
		{name: "a need is met", before: "touch reports/rival", ran: "compare", rows: []string{"5 of 5"}},
		{name: "no change", rows: []string{"5 of 5"}},
		{name: "a reworded page", before: "echo new >guide.md", ran: "read",
			rows: []string{"draw | HEAD | passed earlier", "read | HEAD+changes | passed ("}},
		{name: "its commit", before: "git commit -qam Reword", rows: []string{"read | HEAD | passed earlier"}},
		{name: "a new test", before: "touch code/main_test", ran: "check compare build read"},
		{name: "a bug", before: "echo bug >code/main", ran: "check draw compare build read", code: 1,
			rows: []string{"check | HEAD+changes | FAILED: see reports/release/check.log", "4 of 5"}},
		{name: "a failure is repeated", ran: "check", code: 1},
		{name: "a failure outside the selection", steps: "draw", rows: []string{"not run; FAILED earlier"}},
		{name: "an outdated step outside it", before: "echo 2 >code/main", steps: "check", ran: "check",
			rows: []string{"draw | - | not run |", "1 of 5"}},
		{name: "a new figure", ran: "draw compare build read"},
		{name: "a discarded figure", before: "git checkout -q table.md", ran: "draw"},
		{name: "a comment in the Makefile", before: "echo '# help' >>Makefile", ran: "read"},
		{name: "a changed recipe", before: `printf '\t@true\n' >>Makefile`, ran: "build read"},
		{name: "an interruption", before: "git rm -qf guide.md; export DURING='kill $$'", ran: "read", code: 130},
		{name: "its resumption", ran: "read"},
		{name: "an edit during the run", before: "touch new.md; export DURING='echo 3 >code/main'", ran: "read", code: 1,
			rows: []string{"check | - | OUTDATED", "0 of 5"}},
		{name: "an unknown step", steps: "check drew", code: 2, rows: []string{"unknown step drew"}},
		{name: "renamed inputs", before: "git mv code source; rm source/main_test", code: 2,
			rows: []string{"inputs of check"}},
	} {
		out, code := shell(t, dir, ": >reports/ran\n"+tc.before+"\nscripts/release/run.sh "+tc.steps)
		ran, _ := shell(t, dir, "xargs <reports/ran")
		if strings.TrimSpace(ran) != tc.ran || code != tc.code {
			t.Fatalf("%s: ran %q and exited with %d, want %q and %d:\n%s", tc.name, ran, code, tc.ran, tc.code, out)
		}
		head, _ := shell(t, dir, "git rev-parse --short=8 HEAD")
		table := strings.ReplaceAll(strings.Join(strings.Fields(out), " "), strings.TrimSpace(head), "HEAD")
		for _, row := range tc.rows {
			if !strings.Contains(table, row) {
				t.Errorf("%s: the output lacks %q:\n%s", tc.name, row, out)
			}
		}
	}
}

// TestRealSteps works on a copy of the tree, with a make that only prints recipes. Steps run only if they are named.
func TestRealSteps(t *testing.T) {
	testtier.System(t)
	testtier.Need(t, exec.Command("git", "rev-parse", "HEAD").Run() == nil, "git and a clone of the repository")
	dir := t.TempDir()
	const prepare = `git ls-files -z --cached --others --exclude-standard |
			tar -cf - --null --ignore-failed-read -T - | tar -xf - -C "$copy"
		cd "$copy"; git init -q; git add -A; git -c user.name=test -c user.email=test@example.test commit -qm Copy
		echo 'make() { command make --dry-run "$@"; }' >>scripts/release/steps.sh
		echo 'missing() { [ -n "$selected" ] || echo a name; }' >>scripts/release/steps.sh`
	if out, code := shell(t, "../..", "copy='"+dir+"'\n"+prepare); code != 0 {
		t.Fatal(out)
	}
	if out, code := shell(t, dir, "scripts/release/run.sh"); code != 0 {
		t.Fatalf("a step names a target or an input that does not exist:\n%s", out)
	}
	for _, tc := range []struct {
		edited string
		runs   int
	}{
		{"", 2},
		{"README.md docs/reference/measurements.md membership/internal/reason/cause.go gossip/httpapi/story.go " +
			"cmd/heartbeat/internal/cli/why.go membership/model_test.go", 0},
		{"membership/verdict.go", 2},
	} {
		out, code := shell(t, dir, "for file in "+tc.edited+"; do test -f $file; echo // >>$file; done\n"+
			"scripts/release/run.sh figures-third overload")
		if runs := strings.Count(out, "\n=== "); code != 0 || runs != tc.runs {
			t.Fatalf("after editing %q, %d steps ran, want %d; exit code %d:\n%s", tc.edited, runs, tc.runs, code, out)
		}
	}
}
