//go:build system

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

// startRunner runs tasks beside an agent. $HOME in the declarations is the agent's directory. It returns the tasks' file.
func startRunner(t *testing.T, a *agent, declarations string) (runner *exec.Cmd, file, controlFlag string) {
	dir := directory(t, map[string]string{"a.yaml": strings.ReplaceAll(declarations, "$HOME", a.home)})
	controlFlag = " --control=" + a.home + "/tasks"
	runner = exec.Command(program, "--address", a.api, "tasks", "run", "--dir", dir, strings.TrimSpace(controlFlag))
	if err := runner.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = runner.Process.Signal(syscall.SIGCONT)
		_ = runner.Process.Signal(syscall.SIGTERM)
		_ = runner.Wait()
	})
	return runner, dir + "/a.yaml", controlFlag
}

func TestTaskProblems(t *testing.T) {
	testtier.System(t)
	together(t, map[string]func(*testing.T){
		"reload hangs": func(t *testing.T) {
			a := voter(t, "9s")
			startRunner(t, a, `templates: {lb: {file: $HOME/lb, text: x, limit: 1h,
  command: [sh, -c, 'until [ -e $HOME/finish ]; do sleep 0.2; done']}}`)
			eventually(t, a.hasProblem("reload is still pending after 10s"))
			atOnce(t, a.reports("task_failed"))
			touch(t, a.home+"/finish")
			eventually(t, a.reports())
		},
		"reload saves": func(t *testing.T) {
			a := voter(t, "9s")
			startRunner(t, a, `templates: {lb: {file: $HOME/lb, text: x, dir: $HOME,
  command: [sh, -c, 'echo saved | tee -a lb >>reloads']}}`)
			eventually(t, a.hasProblem("another program keeps changing the file"))
			atOnce(t, a.reports("task_failed"))
			if reloads := said(t, a, "reloads", 3); len(reloads) != 3 {
				t.Errorf("%d reloads, want the first and two repairs", len(reloads))
			}
		},
		"paused runner": func(t *testing.T) {
			a := voter(t, "9s")
			runner, _, control := startRunner(t, a, `hooks: {h: {command: ["true"]}}`)
			eventually(t, a.says(0, "tasks"+control))
			atOnce(t, func() error { return runner.Process.Signal(syscall.SIGSTOP) })
			atOnce(t, a.says(3, "tasks"+control, "paused or hangs"))
		},
		"paused in a job": func(t *testing.T) {
			a := voter(t, "9s")
			runner, _, control := startRunner(t, a,
				`jobs: {j: {schedule: "`+notDue()+`", command: [sh, -c, 'kill -STOP $(cat $HOME/runner)']}}`)
			atOnce(t, func() error { return os.WriteFile(a.home+"/runner", fmt.Append(nil, runner.Process.Pid), 0o600) })
			eventually(t, a.says(0, "tasks"+control))
			atOnce(t, a.says(3, "tasks start j"+control, "paused or hangs; start may still take effect"))
		},
	})
}

// hasProblem asks the API, which is cheaper to poll than a command.
func (a *agent) hasProblem(text string) func() error {
	return func() error {
		s, err := a.client.Status(a.t.Context())
		if err == nil && !strings.Contains(fmt.Sprint(s.Problems), text) {
			err = fmt.Errorf("no problem says %q: %v", text, s.Problems)
		}
		return err
	}
}
