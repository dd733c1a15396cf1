//go:build unix && system

package e2e

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/testtier"
)

// A generated scenario runs on real agents, and their growth is measured. Buffers still fill in the first minutes, so
// memory may grow here.
func TestGeneratedScenarioInNamespaces(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it mostly waits
	needNamespaces(t)
	out := t.TempDir()
	simulate := func(args ...string) []byte {
		var stderr bytes.Buffer
		cmd := exec.Command(program, append([]string{"simulate"}, args...)...)
		cmd.Env, cmd.Stderr = []string{"HOME=" + out, "TMPDIR=" + out}, &stderr
		stdout, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v\n%s%s", args, err, stdout, &stderr)
		}
		return stdout
	}
	file := filepath.Join(out, "random.yaml")
	text := append(simulate("generate", "--seed", "1", "--nodes", "8", "--duration", "75s"),
		"  - {growth: {goroutines: 5, descriptors: 5, memory: 100%}}\n"...)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	simulate("run", file, "--engine", "netns", "--set", "journal.size=256", "--set", "events.buffer=256", "--out", out)
	data, err := os.ReadFile(filepath.Join(out, "result.json"))
	if err != nil {
		t.Fatal(err)
	}
	r, err := result.Read(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Runs) != 1 || len(r.Runs[0].Processes) < 2 || len(r.Checks) != 2 {
		t.Errorf("%d runs and %d checks, want 1 and 2, with at least 2 processes followed: %+v", len(r.Runs), len(r.Checks), r.Runs)
	}
}

func TestAgentCrashFailsAScenario(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it mostly waits
	needNamespaces(t)
	s := simulate(t, t.TempDir(), "testdata/netns/halves.yaml", "--set", "nodes=4")
	eventually(t, func() error {
		agents := descendants(t, s.cmd.Process.Pid)
		if len(agents) < 4 || !strings.Contains(s.output.String(), " %, about ") {
			return errors.New("the run has not begun")
		}
		pid, err := strconv.Atoi(agents[0])
		if err != nil {
			return err
		}
		return syscall.Kill(pid, syscall.SIGSEGV)
	})
	if err := s.cmd.Wait(); s.cmd.ProcessState.ExitCode() != 1 {
		t.Errorf("got %v, want exit code 1", err)
	}
	wantIn(t, s.output.String(), "an agent failed: n")
}
