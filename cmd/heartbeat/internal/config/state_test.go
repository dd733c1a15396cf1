//go:build unix

package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestDefaultFiles(t *testing.T) {
	const state, key = "HOME/.local/state/heartbeat", "/" + OwnKeyringName
	for _, tc := range []struct {
		settings, exists string
		dataDir, keyring string
		copied           bool
	}{
		{"", "", state, state + key, true},
		{"data_dir= encryption.keyring=", "", state, state + key, true},
		{"data_dir=None encryption.keyring=none", "", "", "", false},
		{"data_dir=none", "", "", state + "/" + SharedKeyringName, false},
		{"node.name=other", "", state + "/nodes/other", state + "/nodes/other" + key, true},
		{"node.name=former", "", state, state + key, true},
		{"node.name=former", state + "/nodes/former", state + "/nodes/former", state + "/nodes/former" + key, true},
		{"data_dir=HOME/d", "", "HOME/d", "HOME/d" + key, false},
		{"data_dir=HOME/d cluster.seeds=localhost,10.0.0.1", "", "HOME/d", "HOME/d" + key, false},
		{"data_dir=HOME/d cluster.seeds=localhost,[::1]:7947", "", "HOME/d", "HOME/d" + key, true},
		{"data_dir=HOME/d network.bind=127.0.0.2", "", "HOME/d", "HOME/d" + key, true},
	} {
		home := t.TempDir()
		expand := func(text string) string { return strings.ReplaceAll(text, "HOME", home) }
		if tc.exists != "" {
			if err := os.MkdirAll(expand(tc.exists), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		s, err := Resolve(Sources{
			Env: []string{"HOME=" + home, "XDG_STATE_HOME=relative"}, Flags: set(t, strings.Fields(expand(tc.settings))...),
			SavedName: func(string) string { return "former" },
		})
		if err != nil {
			t.Fatal(err)
		}
		if s.DataDir != expand(tc.dataDir) || s.KeyringPath != expand(tc.keyring) {
			t.Errorf("%q: data_dir is %q and the keyring %q; want %q and %q", tc.settings, s.DataDir, s.KeyringPath, tc.dataDir, tc.keyring)
		}
		if s.CopiesSharedKey != tc.copied {
			t.Errorf("%q: the shared key is copied: %t", tc.settings, s.CopiesSharedKey)
		}
	}
}

func TestStateIsNotInAnotherUsersHome(t *testing.T) {
	other := "/" // which belongs to root, and is read-only for other users
	if os.Geteuid() == 0 {
		other = t.TempDir()
		if err := os.Chown(other, 2002, 2002); err != nil {
			t.Fatal(err)
		}
	}
	home := t.TempDir()
	dir, _ := findStateDir(Sources{Env: []string{"XDG_STATE_HOME=" + other, "HOME=" + home}})
	if want := filepath.Join(home, ".local/state/heartbeat"); dir != want {
		t.Errorf("the state is in %s, want %s", dir, want)
	}
}

func TestSeedsFileWithASpace(t *testing.T) {
	want := []string{"file:/etc/my cluster/the seeds", "10.0.0.1"}
	for name, src := range map[string]Sources{
		"list":     {File: write(t, "cluster:\n  seeds:\n    - file:/etc/my cluster/the seeds\n    - 10.0.0.1\n")},
		"mapping":  {File: write(t, "cluster:\n  seeds:\n    - file: /etc/my cluster/the seeds\n    - 10.0.0.1\n")},
		"text":     {File: write(t, "cluster:\n  seeds: file:/etc/my cluster/the seeds, 10.0.0.1\n")},
		"lines":    {File: write(t, "cluster:\n  seeds: |\n    file:/etc/my cluster/the seeds\n    10.0.0.1\n")},
		"CRLF":     {Env: []string{"HEARTBEAT_CLUSTER_SEEDS=file:/etc/my cluster/the seeds\r\n10.0.0.1"}},
		"with ;":   {Env: []string{"HEARTBEAT_CLUSTER_SEEDS=file:/etc/my cluster/the seeds; 10.0.0.1"}},
		"variable": {Env: []string{"HEARTBEAT_CLUSTER_SEEDS=file:/etc/my cluster/the seeds,10.0.0.1"}},
	} {
		s, err := Resolve(src)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if !slices.Equal(s.Seeds, want) {
			t.Errorf("%s: the seeds are %q", name, s.Seeds)
		}
	}
}

// Going on in another directory would lose the node's state and its key.
func TestReadOnlyStateIsNotPassedOver(t *testing.T) {
	own := t.TempDir()
	if os.Geteuid() == 0 {
		own = "/proc/self" // root can write to any other directory of its own
	} else if err := os.Chmod(own, 0o500); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(own); err != nil || isWritable(own) {
		t.Skipf("no read-only directory: %v, %v", info, err)
	}
	dir, writable := findStateDir(Sources{Env: []string{"XDG_STATE_HOME=" + own, "HOME=" + t.TempDir()}})
	if want := filepath.Join(own, "heartbeat"); dir != want || writable {
		t.Errorf("the state is in %s (writable: %t), want the read-only %s", dir, writable, want)
	}
}
