package e2e

import (
	"syscall"
	"testing"
	"time"
)

// slowToLeave returns an agent whose leave lasts for its timeout, because its only peer is paused.
func slowToLeave(t *testing.T, timeout string) *agent {
	agents := startCluster(t, 2, "LEAVE_TIMEOUT="+timeout, "GOSSIP_INTERVAL=12s", "SUSPICION_MULT=64")
	agents[0].signal(syscall.SIGSTOP)
	return agents[1]
}

// GNU timeout signals its command and then its process group.
func TestDoubledSignalIsOneRequest(t *testing.T) {
	t.Parallel()
	a := slowToLeave(t, "1s")
	a.signal(syscall.SIGTERM)
	time.Sleep(20 * time.Millisecond) // or the kernel would merge the two
	_ = a.cmd.Process.Signal(syscall.SIGTERM)
	awaitExit(t, a.name, a.done)
	if a.err != nil {
		t.Errorf("the agent ended with %v", a.err)
	}
}

func TestLaterSignalEndsTheProcess(t *testing.T) {
	t.Parallel()
	a := slowToLeave(t, "1m")
	for a.running() {
		_ = a.cmd.Process.Signal(syscall.SIGTERM) // fails once the process is gone
		time.Sleep(100 * time.Millisecond)
	}
	if status := a.cmd.ProcessState.Sys().(syscall.WaitStatus); !status.Signaled() {
		t.Errorf("the agent ended with %v, and not by the signal", a.err)
	}
}
