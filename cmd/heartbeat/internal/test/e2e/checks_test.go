//go:build unix && system

package e2e

import (
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

func writeService(t *testing.T, definition string) (setting string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "web.yaml"), []byte(definition), 0o600); err != nil {
		t.Fatal(err)
	}
	return "SERVICES_DIR=" + dir
}

func TestCheckOutputStaysOnItsHost(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	const secret = "made-up-7f3a9c" // it has no label, and the script assembles it
	n1 := newAgent(t, "n1", "LOG_LEVEL=debug",
		writeService(t, `{name: web, checks: [{run: [sh, -c, 'a=made; set -x; false $a-up-7f3a9c'], every: 100ms, timeout: 1m}]}`))
	n2 := newAgent(t, "n2", "CLUSTER_SEEDS="+n1.start().Advertise)
	n2.start()
	eventually(t, n2.prints("sh: exit 1", "services", "web"))
	wantIn(t, n1.succeed("checks", "web"), "web  sh: exit 1\n    + false "+secret+"\n")
	if out, code := n2.command("checks", "web"); code != 5 {
		t.Errorf("checks on a host without the service: exit code %d: %s", code, out)
	}
	for _, a := range []*agent{n1, n2} {
		for _, command := range []string{"services web -o json", "events --since 1h", "status", "monitor --recent --level debug"} {
			if out, _ := a.command(strings.Fields(command)...); strings.Contains(out, secret) {
				t.Errorf("%s on %s shows the output: %s", command, a.name, out)
			}
		}
		if err := a.stop(); err != nil {
			t.Fatal(err)
		}
		err := fs.WalkDir(os.DirFS(a.home), ".", func(name string, _ fs.DirEntry, err error) error {
			if data, _ := os.ReadFile(filepath.Join(a.home, name)); strings.Contains(string(data), secret) {
				t.Errorf("%s has saved the output in %s", a.name, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestUncheckedInstanceLosesItsTraffic(t *testing.T) {
	testtier.System(t) // it takes over a minute
	t.Parallel()
	agents := startCluster(t, 3, writeService(t, "{name: web, port: "+openPort(t)+"}"))
	n1 := agents[0]
	eventually(t, n1.prints("3 of 3", "services"))
	agents[2].signal(syscall.SIGTERM)
	eventually(t, n1.prints("its agent has stopped, but it accepts connections", "services", "web", "--serving"))
	eventually(t, n1.prints("it has not been checked for over a minute", "services", "web"))
	if got := n1.succeed("services", "web", "--serving", "-o", "names"); got != "n1\nn2\n" {
		t.Errorf("these instances get traffic: %q", got)
	}
}

// openPort returns a port that accepts connections and serves nothing.
func openPort(t *testing.T) string {
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	return strconv.Itoa(server.Listener.Addr().(*net.TCPAddr).Port)
}

func TestMonitorPrintsRecentLines(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	a := newAgent(t, "n1")
	a.start()
	eventually(t, a.prints("the agent is up", "monitor", "--recent"))
	if out := a.succeed("monitor", "--recent", "--level", "warn"); strings.Contains(out, "the agent is up") {
		t.Errorf("the level does not apply:\n%s", out)
	}
}
