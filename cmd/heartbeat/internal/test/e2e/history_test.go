//go:build unix

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

func TestHistoryTellsOfAFailoverAfterACrash(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 2)
	n1, n2 := agents[0], agents[1]
	n1.succeed("lead", "voters", "n1", "--new", "--lease", "3s")
	history := func(want string) func() error {
		return func() error { return contains(n1.succeed("events", "--since", "12h"), want) }
	}
	var joined httpapi.Event
	line := n1.succeed("events", "--since", "12h", "--kind", "joined", "--name", "n2", "--format", "jsonl")
	if err := json.Unmarshal([]byte(line), &joined); err != nil {
		t.Fatalf("%v: %s", err, line)
	}
	lead(t, n2, "exec sleep 600")
	eventually(t, history("n2 is the leader of job"))
	n2.signal(syscall.SIGKILL)
	lead(t, n1, "exec sleep 600")
	const failover = "the previous leader n2 failed"
	eventually(t, history(failover))
	// Events are stored a moment after they happen. Once a later commit has begun, that of the failover is complete.
	for _, marker := range []string{failover, "second-commit"} {
		eventually(t, func() error {
			if data, err := os.ReadFile(filepath.Join(n1.home, "events.db")); !bytes.Contains(data, []byte(marker)) {
				return errors.Join(err, errors.New("not stored yet: "+marker))
			}
			return nil
		})
		n1.succeed("announce", "marker", "second-commit")
	}
	n1.signal(syscall.SIGKILL)
	awaitExit(t, n1.name, n1.done)
	n1.start()
	if err := n1.stop(); err != nil {
		t.Fatal(err)
	}
	n1.start()

	text := n1.succeed("events", "--since", "12h")
	wantIn(t, text, failover, "no events from before", "left       n1")
	if starts := strings.Count(text, "the agent started"); starts != 3 {
		t.Errorf("%d starts, want 3:\n%s", starts, text)
	}
	missed := n1.succeed("events", "--since", joined.ID, "--follow=false", "--kind", "failed,reset")
	if first, _, _ := strings.Cut(missed, "\n"); !strings.Contains(first, "failed     n2") {
		t.Errorf("a cursor from before the crash misses the failure:\n%s", missed)
	}
	if _, errs, code := heartbeat(t, nil, "events", "--since", "last night", "--address", n1.api); code != 2 {
		t.Errorf("an invalid time has exit code %d: %s", code, errs)
	}
}

func TestHistoryWithoutADataDirectorySaysWhereItBegins(t *testing.T) {
	t.Parallel()
	a := newAgent(t, "n1", "DATA_DIR=none")
	a.start()
	wantIn(t, a.succeed("events", "--since", "2d"), "no events from before", "joined     n1")
	_, errs, _ := heartbeat(t, nil, "events", "--since", "2d", "--kind", "failed", "--address", a.api)
	wantIn(t, errs, "no events from before")
}

func TestHookStartsWithTheCurrentMembers(t *testing.T) {
	t.Parallel()
	agents := startCluster(t, 3)
	if err := agents[2].stop(); err != nil {
		t.Fatal(err)
	}
	eventually(t, agents[0].sees(2, 0, 1))
	var out syncBuffer
	hook := exec.CommandContext(t.Context(), program, "events", "--address", agents[0].api, "--initial",
		"--kind", "joined,left", "--run", "--", "sh", "-c",
		"echo $HEARTBEAT_EVENT_KIND $HEARTBEAT_EVENT_NAME $HEARTBEAT_EVENT_INITIAL")
	hook.Stdout, hook.Stderr = &out, &out
	if err := hook.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = hook.Wait() })
	eventually(t, func() error { return out.contains("joined n1 true\n") })
	if err := agents[1].stop(); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error { return out.contains("joined n1 true\njoined n2 true\nleft n3 true\nleft n2\n") })
}
