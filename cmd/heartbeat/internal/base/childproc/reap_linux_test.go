package childproc

import (
	"os/exec"
	"testing"
	"time"
)

func TestReapLeavesTheExitStatusOfAGroup(t *testing.T) {
	awaitZombie := func(cmd *exec.Cmd, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		for end := time.Now().Add(30 * time.Second); nextZombie() != cmd.Process.Pid; time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("the exited child is not found")
			}
		}
	}
	orphan := exec.Command("/bin/sh", "-c", "exit")
	awaitZombie(orphan, orphan.Start())
	if !reap() || nextZombie() != 0 {
		t.Error("the orphan was not collected")
	}
	g := Command(t.Context(), time.Second, "/bin/sh", "-c", "exit 7")
	awaitZombie(g.Cmd, g.start())
	defer children.Delete(g.Process.Pid)
	reap()
	if err := g.Wait(); g.ProcessState.ExitCode() != 7 {
		t.Errorf("got %v, want exit status 7", err)
	}
}
