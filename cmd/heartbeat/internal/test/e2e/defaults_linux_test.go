package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"heartbeat/simulator/testtier"
)

// The second host runs the line that the first has logged. Only scp is replaced.
func TestLoggedCommandAddsAHost(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	first := l.host("10.9.0.1/24").launch("n1", "ENCRYPTION_KEYRING=", "DATA_DIR="+filepath.Join(t.TempDir(), "my state"))
	eventually(t, first.logged("to add a host"))
	line := regexp.MustCompile(`to add a host, run there: ([^"]*)`).FindStringSubmatch(first.output())[1]

	second, home := l.host("10.9.0.2/24"), t.TempDir()
	wantIn(t, second.prepare("n2", "ENCRYPTION_KEYRING=", seed1).fails(), "has no key to join 10.9.0.1")
	cmd := exec.CommandContext(t.Context(), "sh", "-c",
		`scp() { cp "${1#10.9.0.1:}" "$2"; }; heartbeat() { exec "$0" "$@" --name n2; }; `+line, second.program)
	cmd.Dir, cmd.Env = home, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home}
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	eventually(t, first.lists("n1 10.9.0.1", "n2 10.9.0.2"))
}

// Each host either stays a member, or says what to do.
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
				a := h.prepare(fmt.Sprint("n", i), "ENCRYPTION_KEYRING=")
				a.binary = h.wrap(old)
				a.env = append(a.env, "XDG_STATE_HOME="+t.TempDir())
				if !saved {
					a.set("DATA_DIR=")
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
