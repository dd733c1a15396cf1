//go:build unix && system

package e2e

import (
	"errors"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

// followEvents runs `heartbeat events` from the agent's first event until the test ends.
func followEvents(t *testing.T, a *agent, args ...string) *syncBuffer {
	t.Helper()
	out := new(syncBuffer)
	args = append([]string{"events", "--address", a.api, "--last", "1000"}, args...)
	cmd := exec.CommandContext(t.Context(), a.binary, args...)
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	return out
}

func TestFailoverIsAnEvent(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 2)
	n1, n2 := agents[0], agents[1]
	eventually(t, n1.sees(2, 0, 0))
	run := func(args ...string) {
		t.Helper()
		if _, errs, status := heartbeat(t, nil, append(args, "--address", n1.api)...); status != 0 {
			t.Fatalf("%v: status %d: %s", args, status, errs)
		}
	}
	run("lead", "voters", "n1", "--new", "--lease", "3s")
	const script = `echo $HEARTBEAT_EVENT_KIND $HEARTBEAT_EVENT_LEAD $HEARTBEAT_EVENT_NAME $HEARTBEAT_EVENT_STATE \
		$HEARTBEAT_EVENT_PREVIOUS $HEARTBEAT_EVENT_CAUSE`
	text, hook := followEvents(t, n1), followEvents(t, n1, "--kind", "lead", "--run", "--", "sh", "-c", script)
	existing := []*syncBuffer{followEvents(t, n1, "--format", "jsonl"), followEvents(t, n1, "--run", "--", "cat")}

	lead(t, n2, "exec sleep 600")
	eventually(t, func() error { return hook.contains("lead job n2 acquired first") })
	n2.signal(syscall.SIGKILL)
	lead(t, n1, "exec sleep 600")
	eventually(t, func() error { return hook.contains("lead job n1 acquired n2 failed") })
	eventually(t, func() error {
		if !strings.Contains(n1.output(), "n1 is the leader of job") {
			return errors.New("the failover is not in the log")
		}
		return text.contains("the previous leader n2 failed")
	})
	run("announce", "marker", "done")
	for _, out := range existing {
		eventually(t, func() error { return out.contains("marker") })
		if out.contains(`"lead"`) == nil {
			t.Errorf("a consumer that did not opt in got a leader change:\n%s", out)
		}
	}
}
