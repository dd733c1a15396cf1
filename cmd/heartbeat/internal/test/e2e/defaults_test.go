//go:build unix

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/simulator/testtier"
)

// command runs the command line against the agent, and returns all that it printed.
func (a *agent) command(args ...string) (output string, status int) {
	a.t.Helper()
	out, errs, status := heartbeat(a.t, nil, append([]string{"--address", a.api}, args...)...)
	return out + errs, status
}

func (a *agent) prints(part string, args ...string) func() error {
	return func() error {
		out, _ := a.command(args...)
		return contains(out, part)
	}
}

// The README's agents start at once, so each may be the first.
func TestFirstUseNeedsNoKey(t *testing.T) {
	t.Parallel()
	for _, defaultDataDir := range []bool{false, true} {
		state, port := t.TempDir(), testport.Reserve(t, "127.0.0.1")
		var agents []*agent
		for i := range 3 {
			a := newNeighbor(t, fmt.Sprint("n", i+1), fmt.Sprint("CLUSTER_SEEDS=127.0.0.1:", port))
			a.env = append(a.env, "XDG_STATE_HOME="+state)
			if i == 0 {
				a.env = append(a.env, fmt.Sprint("HEARTBEAT_NETWORK_PORT=", port))
			}
			if defaultDataDir {
				a.env = append(a.env, "HEARTBEAT_DATA_DIR=")
			}
			a.run()
			agents = append(agents, a)
		}
		for _, a := range agents {
			eventually(t, a.sees(3, 0, 0))
			if info, err := a.client.Info(t.Context()); err != nil || !info.Encrypted {
				t.Errorf("%s is not encrypted: %v", a.name, err)
			}
		}
		// The doctor finds the key of a running agent, and the one that a fourth would get.
		for _, args := range [][]string{
			{"--address", agents[1].api},
			{"--api", "", "--name", "n4", "--bind", "127.0.0.1", "--port", "0", "--join", fmt.Sprint("127.0.0.1:", port)},
		} {
			out, errs, _ := heartbeat(t, []string{"XDG_STATE_HOME=" + state}, append([]string{"doctor"}, args...)...)
			wantIn(t, out+errs, "udp: works to and from n1")
		}
	}
}

func TestRotationLeavesTheUsersOtherClustersAlone(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 2, "DATA_DIR=", "ENCRYPTION_KEYRING=")
	trial := newNeighbor(t, "trial", "DATA_DIR=")
	trial.start()
	if out, status := trial.command("keys", "rotate"); status != 0 {
		t.Fatal(out)
	}
	if err := agents[1].stop(); err != nil {
		t.Fatal(err)
	}
	agents[1].start()
	eventually(t, agents[0].sees(2, 0, 0))
	eventually(t, agents[0].reports())
}

func TestStrangerIsKeptOut(t *testing.T) {
	t.Parallel()
	mine := newAgent(t, "mine")
	seed := mine.start().Advertise

	other := newHost(t, "other")
	other.start()
	out, status := other.command("join", seed)
	wantIn(t, out, "another encryption key", "heartbeat invite", "--invite CODE")
	if status != 1 {
		t.Errorf("join exits with %d", status)
	}

	keyless := newAgent(t, "keyless", "ENCRYPTION_KEYRING=none")
	keyless.start()
	out, _ = keyless.command("join", seed)
	wantIn(t, out, "this node has no key")
	eventually(t, mine.reports()) // a single attempt is no problem

	newAgent(t, "persistent", "ENCRYPTION_KEYRING=none", "CLUSTER_SEEDS="+seed).start()
	eventually(t, mine.prints("critical  mine has a gossip key and is alone", "status"))
	if err := mine.sees(1, 0, 0)(); err != nil {
		t.Error(err)
	}
}

func TestMemberOfAClusterNeedsItsKey(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	former := startCluster(t, 2, "ENCRYPTION_KEYRING=none")[0]
	if err := former.stop(); err != nil {
		t.Fatal(err)
	}
	for name, setting := range map[string]string{
		"former members": "DATA_DIR=" + former.home,
		"a remote seed":  "CLUSTER_SEEDS=127.0.0.1:1,192.0.2.1",
		"a seeds file":   "CLUSTER_SEEDS=file:" + filepath.Join(t.TempDir(), "seeds"),
	} {
		a := newAgent(t, "n1", setting, "ENCRYPTION_KEYRING=")
		wantIn(t, a.fails(), "has no key", "--keyring", "set encryption.keyring to none on every member")
		for value, want := range map[string]int{"": 2, "none": 0, keyring(t): 0} {
			_, errs, status := heartbeat(t, append(a.env, "HEARTBEAT_ENCRYPTION_KEYRING="+value), "config", "check", os.DevNull)
			if status != want {
				t.Errorf("with %s and the keyring %q, config check exits with %d: %s", name, value, status, errs)
			}
		}
	}

	neighbor := newNeighbor(t, "neighbor").start().Advertise
	wantIn(t, newNeighbor(t, "n1", "DATA_DIR="+former.home, "CLUSTER_SEEDS="+neighbor).fails(), "has no key")
	wantIn(t, newNeighbor(t, "n3", "DATA_DIR=", "NETWORK_BIND=0.0.0.0", "CLUSTER_SEEDS=192.0.2.1").fails(), "has no key")
}

func TestChangesSurviveARestartByDefault(t *testing.T) {
	t.Parallel()
	services := t.TempDir()
	if err := os.WriteFile(filepath.Join(services, "web.yaml"), []byte("{name: web, port: 8080}"), 0o600); err != nil {
		t.Fatal(err)
	}
	a := newAgent(t, "n1", "DATA_DIR=", "SERVICES_DIR="+services)
	a.start()
	changes := []struct{ command, query, want string }{
		{"drain web -m replacing", "services web", "replacing"},
		{"beat backup --every 25h", "services backup -o names", "n1"},
		{"tags set zone=b", "tags show", "zone"},
		{"announce deploy v2.5", "announce", "v2.5"},
		{"sessions open user-42 --ttl 5m", "sessions", "user-42"},
	}
	for _, c := range changes {
		if out, status := a.command(strings.Fields(c.command)...); status != 0 {
			t.Fatalf("%s: %s", c.command, out)
		}
	}
	if err := a.stop(); err != nil {
		t.Fatal(err)
	}
	a.start()
	for _, c := range changes {
		eventually(t, a.prints(c.want, strings.Fields(c.query)...))
	}
}

func TestReplacedKeyringIsReported(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	ring := keyring(t)
	old, err := os.ReadFile(ring)
	if err != nil {
		t.Fatal(err)
	}
	a := newAgent(t, "n1", "ENCRYPTION_KEYRING="+ring)
	a.start()
	if out, status := a.command("keys", "rotate"); status != 0 {
		t.Fatal(out)
	}
	eventually(t, a.reports())
	if err := os.WriteFile(ring, old, 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, a.reports("keyring_changed"))
	eventually(t, a.prints(ring+" differs from the keys in use", "reload"))
}

func TestSecondAgentIsToldWhichKeyToUse(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	for _, firsts := range []string{"", "none", keyring(t)} {
		first := newAgent(t, "first", "ENCRYPTION_KEYRING="+firsts)
		first.start()
		advice := newNeighbor(t, "second", "API_ADDRESS="+first.api).fails()
		if wantIn(t, advice, " --join "); firsts != "" {
			wantIn(t, advice, " --keyring "+firsts+" ")
		} else if strings.Contains(advice, "--keyring") {
			t.Errorf("a neighbor needs no keyring:\n%s", advice)
		}
	}
}

func TestConfigCheckKnowsThatTheKeyCannotBeSaved(t *testing.T) {
	t.Parallel()
	state := t.TempDir()
	if err := os.Symlink("unmounted/state", filepath.Join(state, "heartbeat")); err != nil { // even root cannot save there
		t.Fatal(err)
	}
	a := newNeighbor(t, "n1", "DATA_DIR=")
	a.env = append(a.env, "XDG_STATE_HOME="+state)
	if _, errs, status := heartbeat(t, a.env, "config", "check", os.DevNull); status != 2 {
		t.Errorf("config check exits with %d: %s", status, errs)
	}
	wantIn(t, a.fails(), "cannot use the data directory")
}
