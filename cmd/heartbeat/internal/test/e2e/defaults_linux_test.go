//go:build system

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// Three hosts that share no file form a cluster in four commands, as printed.
func TestPrintedCommandAddsHosts(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	// run starts an agent as a user would type it, on a host with a name and a home of its own.
	run := func(h island, name, line string) {
		cmd := exec.CommandContext(t.Context(), "unshare", "--uts", "sh", "-c",
			`hostname "$1"; heartbeat() { exec "$0" "$@"; }; `+line, h.program, name)
		cmd.Env, cmd.Stderr = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}, t.Output()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() })
	}
	first := l.host("10.9.0.1/24")
	run(first, "n1", "heartbeat agent")
	eventually(t, first.prints("ok\n", program, "health", "--ready"))
	line, err := exec.Command(first.program, "invite", "--uses", "2").Output()
	if err != nil {
		t.Fatal(err)
	}
	wantIn(t, string(line), "heartbeat agent --join 10.9.0.1:7946 --invite ")
	for _, n := range []string{"2", "3"} {
		h := l.host("10.9.0." + n + "/24")
		wantIn(t, h.prepare("stranger", "ENCRYPTION_KEYRING=", seed1).fails(), "has no key to join 10.9.0.1")
		run(h, "n"+n, string(line))
		eventually(t, first.prints("10.9.0."+n, program, "members", "--state", "alive"))
	}
	eventually(t, first.prints("no problems", program, "status"))
}

// Hosts share a home directory, as over NFS.
func TestHostsWithOneHomeHaveTheirOwnState(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	named := func(h island, name string) *agent {
		a := h.prepare(name, "NODE_NAME", "DATA_DIR", "ENCRYPTION_KEYRING=")
		a.binary = filepath.Join(t.TempDir(), "heartbeat")
		script := fmt.Sprintf("#!/bin/sh\nexec unshare --uts sh -c 'hostname %s; exec \"$0\" \"$@\"' '%s' \"$@\"\n", name, h.program)
		if err := writeExecutable(a.binary, []byte(script)); err != nil {
			t.Fatal(err)
		}
		return a
	}
	first := l.host("10.9.0.1/24")
	n1, n2 := named(first, "n1"), named(l.host("10.9.0.2/24"), "n2")
	dir := n1.start().DataDir
	key := n1.keyID()
	n1.halt()
	if other := n2.start().DataDir; other == dir || n2.keyID() == key {
		t.Errorf("the second host has the key or the directory of the first: %s", other)
	}
	// These start at once, with a home in which no agent has run.
	home := "XDG_STATE_HOME=" + t.TempDir()
	together := []*agent{named(l.host("10.9.0.3/24"), "n3"), named(l.host("10.9.0.4/24"), "n4")}
	for _, a := range together {
		a.env = append(a.env, home)
		a.run()
	}
	if together[0].keyID() == together[1].keyID() {
		t.Error("two founders have one key")
	}
	renamed := named(first, "web1")
	if now := renamed.start().DataDir; now != dir || renamed.keyID() != key {
		t.Errorf("under a new name, the first host has lost its key or its directory: %s", now)
	}
}

// The upgrade loses the setting that allows plaintext. Each host either stays a member, or says what to do.
func TestUpgradeOfAClusterWithoutAKey(t *testing.T) {
	testtier.System(t)
	_, old := buildCommit(t, lastRelease)
	t.Parallel()
	for name, saved := range map[string]bool{"with state": true, "without state": false} {
		t.Run(name, func(t *testing.T) {
			l := newLAN(t)
			var hosts []island
			var agents []*agent
			for i := 1; i <= 3; i++ {
				h := l.host(fmt.Sprintf("10.9.0.%d/24", i))
				a := h.prepare(fmt.Sprint("n", i), "ENCRYPTION_KEYRING=none")
				a.binary = h.wrap(old)
				a.env = append(a.env, "XDG_STATE_HOME="+t.TempDir())
				if !saved {
					a.set("DATA_DIR=none")
				}
				if i > 1 {
					a.set(seed1)
				}
				a.start()
				hosts, agents = append(hosts, h), append(agents, a)
			}
			for _, i := range []int{2, 1, 0} {
				a := agents[i]
				eventually(t, a.sees(3, 0, 0))
				if err := a.stop(); err != nil {
					t.Fatal(err)
				}
				a.binary = hosts[i].program
				a.set("ENCRYPTION_KEYRING=")
				if !saved {
					a.set("DATA_DIR=")
				}
				if saved || i > 0 {
					wantIn(t, a.fails(), "set encryption.keyring to none on every member")
					a.set("ENCRYPTION_KEYRING=none")
					a.start()
				} else {
					a.start()
					eventually(t, a.says(1, "status", "critical", "encryption.keyring set to none"))
					a.restartWith("ENCRYPTION_KEYRING=none")
				}
				eventually(t, a.sees(3, 0, 0))
			}
		})
	}
}

// Swarm mounts a secret read-only with mode 0444, and Compose with the mode of the host's file.
func TestContainersSecretIsAccepted(t *testing.T) {
	testtier.System(t)
	need(t, os.Geteuid() == 0, "root")
	t.Parallel()
	const script = `mount -t tmpfs none /run && mkdir "$1" && mount -t tmpfs none "$1" && install -m 444 "$2" "$1/key" &&
		mount -o "remount,$3" "$1" && HEARTBEAT_ENCRYPTION_KEYRING=$1/key HEARTBEAT_DATA_DIR=none "$0" config check /dev/null`
	for _, tc := range []struct{ dir, access, want string }{
		{"/run/secrets", "ro", "is valid"}, {"/run/secrets", "rw", "chmod 600"}, {"/run/other", "ro", "can be read by others"},
	} {
		out, _ := exec.Command("unshare", "--mount", "sh", "-c", script, program, tc.dir, keyring(t), tc.access).CombinedOutput()
		wantIn(t, strings.Join(strings.Fields(string(out)), " "), tc.want)
	}
}
