//go:build unix && system

package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

var (
	tuneSeed   = flag.Uint64("tune.seed", 1, "seed of the first run of TestTuneRemovesFalsePositives; the second uses the next")
	tuneRounds = flag.Int("tune.rounds", 1, "outages and pauses in each run of TestTuneRemovesFalsePositives")
)

type tuning struct {
	Advice  []struct{ Setting, Value string }
	Notes   []string
	Summary string
	Command string
}

func (a *agent) tune(args ...string) (r tuning, status int) {
	a.t.Helper()
	out, errs, status := heartbeat(a.t, nil, append([]string{"tune", "--address", a.api, "--format", "json"}, args...)...)
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		a.t.Fatalf("tune: %v\n%s%s", err, out, errs)
	}
	return r, status
}

// runAsPrinted gives a command to a shell, and returns its output.
func runAsPrinted(t *testing.T, command string) string {
	t.Helper()
	bin := t.TempDir()
	if err := os.Symlink(program, filepath.Join(bin, "heartbeat")); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", command)
	cmd.Env = []string{"PATH=" + bin}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}

func TestTuneOnAHealthyCluster(t *testing.T) {
	testtier.System(t)
	agents := startCluster(t, 3, "VERDICT_SILENCE=4s")
	if r, status := agents[0].tune(); status != 1 || len(r.Advice) > 0 || !strings.HasPrefix(r.Summary, "Too little data") {
		t.Errorf("exit code %d: %+v", status, r)
	}
	file := filepath.Join(t.TempDir(), "it's measured.yaml")
	var r tuning
	eventually(t, func() error {
		var status int
		if r, status = agents[0].tune("--min-data", "2s", "--scenario", file); status != 0 {
			return fmt.Errorf("exit code %d: %+v", status, r)
		}
		return nil
	})
	if len(r.Advice) > 0 || !strings.HasPrefix(r.Summary, "No change is recommended") {
		t.Errorf("%+v", r)
	}
	scenario, _ := os.ReadFile(file)
	wantIn(t, string(scenario), `verdict.silence: "4s"`, "nodes: 3")
	runAsPrinted(t, r.Command+" --seeds 1 --confirm 1") // the shortest search
}

func TestTuneIsIncompleteDuringProbation(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 4, "VERDICT_STALL=2s", "VERDICT_PROBATION=5m")
	observer, flapping := agents[0], agents[3]
	for range 2 {
		eventually(t, observer.sees(4, 0, 0))
		flapping.signal(syscall.SIGSTOP)
		eventually(t, observer.sees(3, 1, 0))
		flapping.signal(syscall.SIGCONT)
	}
	eventually(t, func() error {
		m, err := observer.client.Member(t.Context(), flapping.name)
		if err == nil && (!m.Member.Probation || time.Since(m.Member.Since) < 21*time.Second) { // any younger failure is pending
			err = fmt.Errorf("%+v", m)
		}
		return err
	})
	r, status := observer.tune("--min-data", "1s")
	if status != 1 || !strings.Contains(r.Summary, "on probation: n4") || strings.Contains(fmt.Sprint(r), "crash") {
		t.Errorf("exit code %d: %+v", status, r)
	}
}

// The verdict on a host that rejects packets does not wait for verdict.silence, so tune must not recommend it.
func TestTuneDoesNotWaitForARejectingHost(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	there, here := twoIslands(t)
	env := []string{"NETWORK_PORT=7946", "VERDICT_SILENCE=10m", "CLUSTER_SEEDS=" + there.address}
	observer := there.newAgent("n1", env...)
	// The loss of its only permanent peer could leave the observer isolated, and tune would then blame the observer.
	host := here.newAgent("n2", append(env, "NODE_EPHEMERAL=true")...)
	observer.start()
	host.start()
	eventually(t, observer.sees(2, 0, 0))
	wait(t.Context(), 5*time.Second) // tune cannot tell a process that has only just started from a replacement
	here.do("nft", "add table ip wall; add chain ip wall in { type filter hook input priority 0; }; "+
		"add rule ip wall in iifname sea reject")
	eventually(t, observer.sees(1, 1, 0))
	here.do("nft", "delete table ip wall")
	eventually(t, observer.sees(2, 0, 0))
	if r, _ := observer.tune(); len(r.Advice) > 0 || !strings.Contains(fmt.Sprint(r.Notes), "Look for a firewall rule") {
		t.Errorf("%+v", r)
	}
}

// tuneRun starts five agents on a bridge, and injects outages, pauses and one power loss with a reboot. It returns the
// agent that had no fault, and the verdicts of all agents about members that kept running.
func tuneRun(t *testing.T, seed uint64, settings ...string) (observer *agent, falsePositives int) {
	rng := rand.New(rand.NewPCG(seed, 0))
	hub := newIsland(t, "")
	hub.do("ip", "link", "add", "hub", "up", "type", "bridge")
	plug := func(i int, master ...string) {
		hub.do(append([]string{"ip", "link", "set", fmt.Sprint("port", i), "up"}, master...)...)
	}
	agents := make([]*agent, 5)
	for i := range agents {
		host := newIsland(t, fmt.Sprint("10.9.0.", i+1))
		hub.do("ip", "link", "add", fmt.Sprint("port", i), "type", "veth", "peer", "name", "sea", "netns", host.pid)
		plug(i, "master", "hub")
		host.do("ip", "address", "add", host.address+"/24", "dev", "sea")
		host.do("ip", "link", "set", "sea", "up")
		host.do("ip", "link", "set", "lo", "up")
		agents[i] = host.newAgent(fmt.Sprint("n", i+1), append([]string{"NETWORK_PORT=7946", "CLUSTER_SEEDS=10.9.0.1"}, settings...)...)
		agents[i].start()
	}
	settle := func() {
		for _, a := range agents {
			eventually(t, a.sees(len(agents), 0, 0))
		}
	}
	// The length of a fault is the input of this test, so it has to be waited for.
	hold := func(least time.Duration) { wait(t.Context(), least+time.Duration(rng.Int64N(int64(time.Second)))) }
	settle()
	hold(3 * time.Second) // tune cannot tell a process that has only just started from a replacement
	victims := rng.Perm(4)
	rebooted := agents[1+victims[3]]
	for round := range *tuneRounds {
		i := 1 + victims[2*round%3]
		plug(i, "nomaster")
		hold(8 * time.Second)
		plug(i, "master", "hub")
		settle()
		paused := agents[1+victims[(2*round+1)%3]]
		paused.signal(syscall.SIGSTOP)
		hold(9 * time.Second)
		paused.signal(syscall.SIGCONT)
		settle()
	}
	hold(time.Second)
	plug(1+victims[3], "nomaster")
	rebooted.crash()
	eventually(t, agents[0].sees(len(agents)-1, 1, 0)) // a real failure is still detected
	plug(1+victims[3], "master", "hub")
	rebooted.start()
	settle()

	for _, a := range agents {
		err := a.client.Events(t.Context(), httpapi.EventOptions{Since: "24h", NoFollow: true}, func(ev httpapi.Event) error {
			if ev.Kind == "failed" && ev.Member.Name != rebooted.name {
				falsePositives++
				t.Logf("seed %d: %s declared %s failed: %s", seed, a.name, ev.Member.Name, ev.Reason)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	r, _ := agents[0].tune()
	if !slices.ContainsFunc(r.Notes, func(n string) bool { return strings.Contains(n, rebooted.name+" (once): the member crashed") }) {
		t.Errorf("the reboot of %s was not recognized: %+v", rebooted.name, r)
	}
	return agents[0], falsePositives
}

func TestTuneRemovesFalsePositives(t *testing.T) {
	testtier.System(t)
	needNamespaces(t)
	for _, tool := range []string{"unshare", "nsenter", "ip"} {
		testtier.NeedProgram(t, tool)
	}
	t.Logf("repeat with -tune.seed %d -tune.rounds %d", *tuneSeed, *tuneRounds)
	var settings []string
	if !t.Run("defaults", func(t *testing.T) {
		observer, falsePositives := tuneRun(t, *tuneSeed)
		file := filepath.Join(t.TempDir(), "measured.yaml")
		r, status := observer.tune("--scenario", file)
		for _, a := range r.Advice {
			settings = append(settings, strings.ToUpper(strings.ReplaceAll(a.Setting, ".", "_"))+"="+a.Value)
		}
		t.Logf("%d false positives\n%s", falsePositives, observer.succeed("tune"))
		if status != 0 || falsePositives == 0 || len(settings) != 2 {
			t.Fatalf("want advice on both timeouts, got exit code %d and %+v", status, r)
		}
		scenario, _ := os.ReadFile(file)
		t.Logf("%s\n%s", scenario, runAsPrinted(t, r.Command+" --seeds 1 --confirm 1"))
		// The scenario expects no false positives. It must fail as measured, and pass with the advice.
		run := []string{"simulate", "run", file}
		if out, _, status := heartbeat(t, nil, append(run, "--seeds", "1-5")...); status != 1 {
			t.Errorf("the scenario does not reproduce the false positives: exit code %d\n%s", status, out)
		}
		for _, a := range r.Advice {
			run = append(run, "--set", a.Setting+"="+a.Value)
		}
		if out, _, status := heartbeat(t, nil, append(run, "--seeds", "1-10")...); status != 0 {
			t.Errorf("the advice does not hold in the simulator: exit code %d\n%s", status, out)
		}
	}) {
		return
	}
	t.Run("advice", func(t *testing.T) {
		observer, falsePositives := tuneRun(t, *tuneSeed+1, settings...)
		r, status := observer.tune("--min-data", "10s")
		t.Logf("%d false positives with %v: %s", falsePositives, settings, r.Summary)
		if falsePositives > 0 || len(r.Advice) > 0 || status != 0 {
			t.Errorf("exit code %d: %+v", status, r)
		}
	})
}
