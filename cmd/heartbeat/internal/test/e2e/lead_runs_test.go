//go:build unix && system

package e2e

import (
	"errors"
	"os/user"
	"syscall"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

func TestScheduledRunsStartOnlyInTheirTime(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	a := voter(t, "3s")
	id := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }
	const script = "echo x >> runs"
	exits(t, lead(t, a, script, "--run", id(0)), 0, "starting")

	_, err := a.client.StartRun(t.Context(), "job", httpapi.StartRunRequest{Run: id(time.Hour), Term: 1})
	if refusal, ok := errors.AsType[*httpapi.APIError](err); !ok || refusal.Type != httpapi.ProblemLeadRunEarly {
		t.Errorf("recording a run in advance: %v", err)
	}
	exits(t, lead(t, a, script, "--run", id(-time.Hour)), 1, "may have been executed already")

	due := time.Now().Add(4 * time.Second).Truncate(time.Second)
	exits(t, lead(t, a, script, "--run", due.Format(time.RFC3339)), 0, "starting")
	list, err := a.client.Leads(t.Context())
	me, errUser := user.Current()
	if err = errors.Join(err, errUser); err != nil {
		t.Fatal(err)
	}
	if run := list.Leads[0].Run; run.Started.Before(due.Add(-time.Second)) || run.StartedBy != "user:"+me.Username {
		t.Errorf("the run of %v is %+v", due, run)
	}
	if runs := said(t, a, "runs", 2); len(runs) != 2 {
		t.Errorf("the job ran %d times, want 2", len(runs))
	}
}

func TestJobOutlastsAnUnusedGrant(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	a := voter(t, "5s")
	gone := lead(t, a, "echo x >> began; exec sleep 600")
	said(t, a, "began", 1)
	_ = gone.cmd.Process.Kill() // its lease remains, and no run is recorded
	exits(t, lead(t, a, "true", "--keep", "4s"), 0, "starting")
}

func TestVotersWithADeadMajorityAreRefused(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 3)
	voters := func(args ...string) (string, int) {
		_, errs, status := heartbeat(t, nil, append([]string{"--address", agents[0].api, "lead", "voters"}, args...)...)
		return errs, status
	}
	if errs, status := voters("n1", "n2", "n3", "--new"); status != 0 {
		t.Fatal(errs)
	}
	agents[2].signal(syscall.SIGKILL)
	awaitExit(t, "n3", agents[2].done)
	errs, _ := voters("n3")
	wantIn(t, errs, "without n3, no majority")
	if errs, status := voters("n1"); status != 0 {
		t.Error(errs)
	}
}
