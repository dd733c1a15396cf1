//go:build system

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

func TestMostMembersSufficeAfterAFullStop(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents, addrs := webHosts(t, 3, "GOSSIP_INTERVAL=500ms") // a leave takes that long, also on a busy machine
	startWithSeeds(t, agents, addrs)
	for _, a := range agents {
		a.signal(syscall.SIGTERM)
	}
	for _, a := range agents {
		awaitExit(t, a.name, a.done)
	}
	n1, n2 := agents[0], agents[1]
	n1.start()
	eventually(t, n1.says(1, "status", "waiting since a stop for n2", "heartbeat force-leave n2 n3\n\n"))
	n2.start()
	eventually(t, n1.says(0, "status", "no problems"))
}

// obey runs the command that ends the first line of status.
func (a *agent) obey() {
	out, _, _ := heartbeat(a.t, nil, "--address", a.api, "status")
	headline, _, _ := strings.Cut(out, "\n")
	_, command, found := strings.Cut(headline, "run: heartbeat ")
	if !found {
		a.t.Fatalf("status names no command:\n%s", out)
	}
	a.succeed(strings.Fields(command)...)
}

func TestCommandOfStatusEndsTheWaitOfALoneNode(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents, addrs := webHosts(t, 5)
	startWithSeeds(t, agents, addrs[:1])
	n1 := agents[0]
	n1.restart(func() {
		for _, a := range agents[1:] {
			a.crash()
		}
	})
	eventually(t, n1.says(1, "status", "waiting since a stop for n2", "force-leave n2 n3 n4 n5"))
	wantIn(t, n1.succeed("force-leave", "--dry-run", "n2", "n3"), "n2\nn3\n")
	wantIn(t, n1.succeed("force-leave", "--older-than", "1h"), "0 members")
	n1.obey()
	eventually(t, n1.says(0, "status", "no problems"))
}

func TestWaitForTheLastHostGivesItsCause(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents, addrs := webHosts(t, 5)
	startWithSeeds(t, agents, addrs)
	for _, a := range agents[:4] {
		if err := a.stop(); err != nil {
			t.Fatal(err)
		}
	}
	agents[4].crash()
	for _, a := range agents[:4] {
		a.start()
	}
	n1 := agents[0]
	eventually(t, n1.says(1, "status", "waiting since a stop for n5,", "no majority at n1"))
	eventually(t, n1.says(0, "members", "n1 has waited since a stop for n5,"))
	_, notes, _ := heartbeat(t, nil, "--address", n1.api, "events", "--failed-for", "1s", "--follow=false")
	if strings.Count(notes, "holding failure events: n1 has waited since a stop for n5") != 1 {
		t.Errorf("events --failed-for says:\n%s", notes)
	}
	n1.obey()
	eventually(t, n1.says(0, "status", "no problems"))
}

func TestAgentRefusesFilesThatItMayNotOpen(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	dir := t.TempDir()
	a := newAgent(t, "n1", "DATA_DIR="+dir)
	a.start()
	a.succeed("drain")
	a.succeed("tags", "set", "role=web")
	if err := a.stop(); err != nil {
		t.Fatal(err)
	}
	args := []string{program, "agent", "--data-dir", dir, "--bind", "no-such-interface", "--api", ""} // it never serves
	if os.Geteuid() == 0 {
		_, err := exec.LookPath("setpriv")
		need(t, err == nil, "setpriv")
		args = append([]string{"setpriv", "--bounding-set=-all", "--inh-caps=-all"}, args...)
	}
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		if file.Type().IsRegular() {
			if err := os.Chmod(filepath.Join(dir, file.Name()), 0); err != nil {
				t.Fatal(err)
			}
		}
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = a.env
	output, _ := cmd.CombinedOutput()
	wantIn(t, string(output), "chown -R", "services.state")
	for _, file := range files {
		if file.Type().IsRegular() && !strings.Contains(string(output), file.Name()) {
			t.Errorf("the error does not name %s: %s", file.Name(), output)
		}
	}

	// A directory that root has created looks like this.
	if err := os.Chmod(dir, 0); err != nil {
		t.Fatal(err)
	}
	defer os.Chmod(dir, 0o700)
	cmd = exec.Command(args[0], args[1:]...)
	cmd.Env = a.env
	output, _ = cmd.CombinedOutput()
	wantIn(t, string(output), "chown -R")
}

func TestCommandOfStatusRestoresALostMajority(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents, addrs := webHosts(t, 5)
	startWithSeeds(t, agents[:3], addrs[2:3])
	agents[0].crash()
	agents[1].crash()
	eventually(t, agents[2].says(1, "status", "no majority without n1 and n2"))
	for _, a := range agents[3:] {
		a.start()
		a.succeed("join", addrs[2])
	}
	n4 := agents[3]
	eventually(t, n4.says(1, "status", "critical", "no majority without n1 and n2", "heartbeat force-leave n1 n2"))
	n4.obey()
	eventually(t, n4.says(0, "status", "no problems"))
}
