//go:build unix

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/test/envtest"
	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/simulator/testtier"
)

// newNeighbor prepares an agent with the default keyring, as a user would on the host of the test's other neighbors.
func newNeighbor(t *testing.T, name string, env ...string) *agent {
	return newAgent(t, name, append([]string{"ENCRYPTION_KEYRING="}, env...)...)
}

func TestNeighborsNeedNoInvitation(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	port := testport.Reserve(t, "127.0.0.1")
	seed := fmt.Sprint("127.0.0.1:", port)
	n1, n2 := newNeighbor(t, "n1", fmt.Sprint("NETWORK_PORT=", port)), newNeighbor(t, "n2", "CLUSTER_SEEDS="+seed)
	n2.start() // before its seed
	n1.start()
	eventually(t, n2.sees(2, 0, 0))
	eventually(t, func() error {
		if out, status := n1.command("keys", "rotate"); status != 0 {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	newNeighbor(t, "n3", "CLUSTER_SEEDS="+seed).start()
	eventually(t, n1.sees(3, 0, 0))
	n4 := newNeighbor(t, "n4")
	n4.start()
	if out, status := n4.command("join", seed); status != 0 {
		t.Errorf("join exits with %d: %s", status, out)
	}
}

func TestNeighborsThatAreEachOthersSeedsGetOneKey(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	var seeds []string
	var agents []*agent
	for i := range 4 {
		port := testport.Reserve(t, "127.0.0.1")
		seeds = append(seeds, fmt.Sprint("127.0.0.1:", port))
		agents = append(agents, newNeighbor(t, fmt.Sprint("n", i+1), fmt.Sprint("NETWORK_PORT=", port)))
	}
	for _, a := range agents {
		a.run("--join", strings.Join(seeds, ","))
	}
	for _, a := range agents {
		eventually(t, a.sees(4, 0, 0))
		if former := a.formerKeyIDs(); former != nil {
			t.Errorf("%s has also generated a key", a.name)
		}
	}
}

func TestGivenKeyringIsNotCopied(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	n1 := newAgent(t, "n1", "ENCRYPTION_KEYRING="+keyring(t), "DATA_DIR=")
	n2 := newNeighbor(t, "n2", "CLUSTER_SEEDS="+n1.start().Advertise)
	n2.start()
	eventually(t, n2.prints("another encryption key", "health", "--ready"))

	// Without flags, the commands name the file of the running agent.
	env := []string{"XDG_STATE_HOME=" + envtest.StateHome(t), "HEARTBEAT_ADDRESS=" + n1.api}
	info, err := n1.client.Info(t.Context())
	if err != nil || info.Keyring == "" {
		t.Fatal(info, err)
	}
	shown, _, _ := heartbeat(t, env, "config", "show")
	wantIn(t, strings.Join(strings.Fields(shown), " "), "encryption.keyring "+info.Keyring+" the running agent")
	out, _, _ := heartbeat(t, env[1:], "doctor", "-o", "json")
	wantIn(t, out, info.Keyring)
}

func TestEveryFounderHasAKeyOfItsOwn(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	shared := filepath.Join(envtest.StateHome(t), "heartbeat", "shared-keyring.json")
	if err := os.MkdirAll(filepath.Dir(shared), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(keyring(t), shared); err != nil {
		t.Fatal(err)
	}
	former := newAgent(t, "former", "ENCRYPTION_KEYRING="+shared)
	former.start()
	seen := map[string]bool{former.keyID(): true}
	port := fmt.Sprint("NETWORK_PORT=", testport.Reserve(t, "127.0.0.1"))
	for _, name := range []string{"staging", "production"} {
		a := newNeighbor(t, name, "DATA_DIR=", port)
		a.start()
		if seen[a.keyID()] {
			t.Errorf("%s has the key of an earlier cluster", name)
		}
		seen[a.keyID()] = true
		eventually(t, a.reports())
		a.halt()
	}
	wantIn(t, newNeighbor(t, "n1", "DATA_DIR=none").fails(), "set encryption.keyring", shared)
	if _, err := os.Stat(shared); err != nil {
		t.Error(err)
	}
}

func TestCopyOfAnImageGetsANewKey(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	original := newHost(t, "n1")
	copyKeepsKey := func() bool {
		original.start()
		key := original.keyID()
		original.halt()
		clone := newHost(t, "n1")
		if out, err := exec.Command("cp", "-Rp", original.home+"/.", clone.home).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		clone.start()
		defer clone.halt()
		return clone.keyID() == key
	}
	if copyKeepsKey() {
		t.Error("the copy has the key of a node that never had a member")
	}
	original.start()
	n2 := newHost(t, "n2")
	n2.run(original.invite()...)
	eventually(t, original.sees(2, 0, 0))
	eventually(t, n2.sees(2, 0, 0))
	n2.halt()
	original.halt()
	if !copyKeepsKey() {
		t.Error("the copy of a member has lost its cluster's key")
	}
}

func TestOwnKeySurvivesAVolumeMount(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	a := newHost(t, "n1")
	a.start()
	key, path := a.keyID(), filepath.Join(a.home, config.OwnKeyringName)
	a.halt()
	if err := os.Chmod(path, 0o660); err != nil {
		t.Fatal(err)
	}
	if _, errs, status := heartbeat(t, a.env, "config", "check", os.DevNull); status != 0 {
		t.Errorf("config check exits with %d: %s", status, errs)
	}
	a.start()
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 || a.keyID() != key {
		t.Errorf("the keyring: %v, %v", info, err)
	}

	// A file that the agent would refuse still has the keys in use.
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	eventually(t, a.reports("keyring_unreadable"))
}

func TestRenamedNodeReportsItsLostDrain(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	services := t.TempDir()
	if err := os.WriteFile(filepath.Join(services, "web.yaml"), []byte("{name: web, port: 8080}"), 0o600); err != nil {
		t.Fatal(err)
	}
	a := newNeighbor(t, "a", "DATA_DIR=", "SERVICES_DIR="+services)
	former := a.start().DataDir
	if out, status := a.command("drain", "-m", "replacing"); status != 0 {
		t.Fatal(out)
	}
	a.halt()
	a.run("--name", "b")
	eventually(t, a.reports("state_lost"))
	eventually(t, a.logged(former))
	a.halt()

	// As the log advises.
	a.run("--name", "b", "--data-dir", former)
	eventually(t, a.prints("replacing", "services", "web"))
}
