package supervisor

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func TestParentsAreSignaledFirst(t *testing.T) {
	script := exec.Command("sh", "-c", `for i in 1 2 3 4 5 6 7 8; do sleep 60 & echo $!; done; wait`)
	script.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := script.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := script.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Kill(-script.Process.Pid, syscall.SIGKILL); _ = script.Wait() }()
	children := make([]int, 8)
	for i := range children {
		if _, err := fmt.Fscan(out, &children[i]); err != nil {
			t.Fatal(err)
		}
	}
	for range 10 {
		order := signalAll(script.Process.Pid, 0)
		place := func(pid int) int {
			return slices.IndexFunc(order, func(p string) bool { return strings.HasPrefix(p, fmt.Sprint(pid, " ")) })
		}
		for _, child := range children {
			if parent := place(script.Process.Pid); parent < 0 || place(child) < parent {
				t.Fatalf("the script is %d and its children are %v, but the order is %v", script.Process.Pid, children, order)
			}
		}
	}
}
