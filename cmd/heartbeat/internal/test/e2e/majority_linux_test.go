//go:build system

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

// failureHooks append the names of failed members and the keys of announcements to files in the agent's home.
const (
	hookKeys = `kind: [failed, announcement], ` +
		`command: [sh, -c, 'echo ${HEARTBEAT_EVENT_KEY:-$HEARTBEAT_EVENT_NAME} >>$0.$HEARTBEAT_EVENT_KIND', $HOME/`
	failureHooks = `hooks:
  plain: {` + hookKeys + `plain]}
  lasting: {failed_for: 1s, ` + hookKeys + `lasting]}
  pager: {without_majority: true, ` + hookKeys + `pager]}`
)

var hookNames = []string{"plain", "lasting", "pager"}

// startHooks returns once each hook has a position.
func startHooks(t *testing.T, a *agent) (runner *exec.Cmd, controlFlag string) {
	runner, _, controlFlag = startRunner(t, a, failureHooks)
	eventually(t, func() error {
		if saved, _ := filepath.Glob(a.home + "/tasks.state/*.hook"); len(saved) != len(hookNames) {
			return fmt.Errorf("the saved positions are %v", saved)
		}
		return nil
	})
	return runner, controlFlag
}

func (a *agent) hookRanFor(hook string, want ...string) func() error {
	return func() error {
		data, _ := os.ReadFile(filepath.Join(a.home, hook+".failed")) // the hook may not have run
		if got := slices.Sorted(strings.FieldsSeq(string(data))); !slices.Equal(got, want) {
			return fmt.Errorf("the hook %s on %s ran for %v, want %v", hook, a.name, got, want)
		}
		return nil
	}
}

// awaitAnnouncement waits until each hook has got the key, and so has finished its earlier runs.
func (a *agent) awaitAnnouncement(key string) {
	for _, hook := range hookNames {
		eventually(a.t, func() error {
			data, _ := os.ReadFile(filepath.Join(a.home, hook+".announcement")) // the hook may not have run
			return contains(string(data), key)
		})
	}
}

// A node cannot tell the crash of the others from its own outage.
func TestHooksAndKeepalivesNeedAMajority(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 3)
	n1, n2, n3 := agents[0], agents[1], agents[2]
	_, control := startHooks(t, n3)
	n3.succeed("sessions", "open", "seat", "--ttl", "1h")
	n3.succeed("sessions", "beat", "seat")
	n1.signal(syscall.SIGSTOP)
	n2.crash()
	eventually(t, n3.hookRanFor("pager", "n1", "n2"))
	eventually(t, n3.says(0, "tasks"+control, "waiting", "holding the failure of n1 and n2"))
	n3.succeed("announce", "deploy", "done")
	n3.awaitAnnouncement("deploy")
	atOnce(t, n3.hookRanFor("plain"))
	atOnce(t, n3.hookRanFor("lasting"))

	atOnce(t, n3.says(1, "sessions beat seat", "not confirmed"))
	var ids []string // several batches
	for i := range 2000 {
		ids = append(ids, fmt.Sprintf("%0100d", i))
	}
	unknown, err := n3.client.BeatSessions(t.Context(), httpapi.SessionBeats{IDs: append(ids, "seat")})
	if !errors.Is(err, httpapi.ErrUnconfirmed) || !slices.Equal(unknown, ids) {
		t.Errorf("%d of %d sessions are unknown: %v", len(unknown), len(ids), err)
	}

	n1.signal(syscall.SIGCONT)
	eventually(t, n3.says(0, "sessions beat seat"))
	eventually(t, n3.hookRanFor("plain", "n2"))
	eventually(t, n3.hookRanFor("lasting", "n2"))
}

func TestSurvivorOfTwoRunsPlainHooksAndConfirmsKeepalives(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 2)
	n2 := agents[1]
	startHooks(t, n2)
	n2.succeed("sessions", "open", "seat", "--ttl", "1h")
	agents[0].crash()
	eventually(t, n2.hookRanFor("plain", "n1"))
	n2.succeed("sessions", "beat", "seat")
}

func TestOnlyTheWinnerOfATieActs(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	for name, survivor := range map[string]int{"winner": 0, "loser": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			agents := startCluster(t, 4)
			a := agents[survivor]
			_, control := startHooks(t, a)
			agents[2-survivor].crash()
			agents[3-survivor].crash()
			eventually(t, a.sees(2, 2, 0))
			if name == "winner" {
				eventually(t, a.hookRanFor("lasting", "n3", "n4"))
				status, _, _ := heartbeat(t, nil, "status", "--address", a.api)
				if strings.Contains(status, "no majority") {
					t.Errorf("status says:\n%s", status)
				}
				atOnce(t, a.says(0, "force-leave --state failed", "2 members"))
				return
			}
			eventually(t, a.says(0, "tasks"+control, "holding the failure of n1 and n2"))
			atOnce(t, a.hookRanFor("lasting"))
			eventually(t, a.says(1, "status", "no majority"))
			atOnce(t, a.says(1, "force-leave --state failed", "does not reach a majority"))
		})
	}
}

func TestDeclaredHookResumes(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 3)
	n1 := agents[0]
	runner, _ := startHooks(t, n1)
	restart := func(meanwhile func()) {
		if err := errors.Join(runner.Process.Signal(syscall.SIGTERM), runner.Wait()); err != nil {
			t.Fatal(err)
		}
		meanwhile()
		runner, _ = startHooks(t, n1)
	}
	restart(func() {
		agents[2].crash()
		eventually(t, n1.sees(2, 1, 0))
	})
	for _, hook := range hookNames {
		eventually(t, n1.hookRanFor(hook, "n3"))
	}
	n1.succeed("announce", "idle", "now") // an interrupted run would be repeated
	n1.awaitAnnouncement("idle")
	restart(func() { n1.succeed("announce", "deploy", "done") })
	n1.awaitAnnouncement("deploy")
	for _, hook := range hookNames {
		atOnce(t, n1.hookRanFor(hook, "n3"))
	}
}

func TestOnlyASignalLeavesAMemberExpectedBack(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 3)
	n1 := agents[0]
	agents[1].succeed("leave")
	if err := agents[2].stop(); err != nil {
		t.Fatal(err)
	}
	eventually(t, n1.sees(1, 0, 2))
	eventually(t, n1.says(0, "members --format names --tag heartbeat.stopped=true", "n3"))
	if names := n1.succeed("members", "--format", "names", "--tag", "heartbeat.stopped=true"); names != "n3\n" {
		t.Errorf("expected back: %q", names)
	}
}

func TestVoterThatHasMetNobodyIsNotReady(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 3)
	n3 := agents[2]
	n3.succeed("lead", "voters", "n1", "n2", "n3", "--new")
	eventually(t, n3.voterReadiness(`"ready":true`))
	for _, a := range agents {
		a.crash()
	}
	n3.start()
	eventually(t, n3.says(0, "health --ready"))
	atOnce(t, n3.voterReadiness("has met no member"))
	agents[0].start()
	eventually(t, n3.voterReadiness(`"ready":true`))
}

func (a *agent) voterReadiness(want string) func() error {
	return func() error {
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", strings.TrimPrefix(a.api, "unix:"))
		}
		client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
		response, err := client.Get("http://localhost/readyz?voter=true")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		return errors.Join(err, contains(string(body), want))
	}
}
