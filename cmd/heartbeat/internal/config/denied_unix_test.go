//go:build unix

package config

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

// TestDeniedFilesNameTheirOwner runs itself again as a user without rights.
func TestDeniedFilesNameTheirOwner(t *testing.T) {
	testtier.System(t)
	if path := os.Getenv("TEST_DENIED_FILE"); path != "" {
		_, err := os.ReadFile(path)
		t.Log(explainDenied(err))
		return
	}
	testtier.Need(t, os.Getuid() == 0, "root, to create files as one user and read them as another")
	// Below a folder that everybody may enter, which t.TempDir is not.
	dir, err := os.MkdirTemp("", "denied")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) }) // of no harm when it stays
	write := func(name string) string {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	ring, hidden := write("keyring.json"), write("closed/deep/keyring.json")
	binary, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	self := filepath.Join(dir, "test")
	if err := os.WriteFile(self, binary, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		ring:                          ring + " belongs to root, and this runs as 54321: run chown 54321 " + ring,
		hidden:                        "this process runs as 54321, which cannot access " + filepath.Join(dir, "closed") + ":",
		filepath.Join(dir, "missing"): "missing: no such file or directory\n",
	} {
		cmd := exec.Command(self, "-test.run=^TestDeniedFilesNameTheirOwner$", "-test.v")
		cmd.Dir = "/"
		cmd.Env = []string{"TEST_DENIED_FILE=" + path}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 54321, Gid: 54321}}
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%s (%v): %q is missing from:\n%s", path, err, want, out)
		}
	}
}

func TestTheInstalledKeyringIsNeverOpenedUp(t *testing.T) {
	if userName(os.Geteuid()) == agentUser {
		t.Skip("the agent's own user is told to fix the owner")
	}
	got := explainDenied(&os.PathError{Op: "open", Path: "/var/lib/heartbeat/keyring.json", Err: syscall.EACCES}).Error()
	if !strings.Contains(got, "sudo") || strings.Contains(got, "chown") || strings.Contains(got, "grant") {
		t.Error(got)
	}
}
