//go:build unix

package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"heartbeat/gossip"
)

func TestDefaultFiles(t *testing.T) {
	const state, key = "HOME/.local/state/heartbeat", "/" + OwnKeyringName
	ofHost := state + "/nodes/" + gossip.LAN().Name
	for _, tc := range []struct {
		settings, exists string
		dataDir, keyring string
		saved            Saved
	}{
		{"", "", state, state + key, Saved{}},
		{"data_dir= encryption.keyring=", "", state, state + key, Saved{}},
		{"data_dir=None encryption.keyring=none", "", "", "", Saved{}},
		{"node.name=other", "", state + "/nodes/other", state + "/nodes/other" + key, Saved{Node: "former"}},
		{"node.name=former", "", state, state + key, Saved{Node: "former"}},
		{"node.name=former", state + "/nodes/former", state + "/nodes/former", state + "/nodes/former" + key, Saved{Node: "former"}},
		{"data_dir=HOME/d", "", "HOME/d", "HOME/d" + key, Saved{}},
		// The host was renamed, or shares its home with another.
		{"", "", state, state + key, Saved{Node: "former"}},
		{"", "", ofHost, ofHost + key, Saved{Node: "other", Elsewhere: true}},
		{"", "", state, state + key, Saved{Node: gossip.LAN().Name + ".example", Elsewhere: true}},
		{"node.keep_name=true", "", state, state + key, Saved{Node: "other", Elsewhere: true}},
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
			Saved: func(dir string) Saved { return map[string]Saved{expand(state): tc.saved}[dir] },
		})
		if err != nil {
			t.Fatal(err)
		}
		if s.DataDir != expand(tc.dataDir) || s.KeyringPath != expand(tc.keyring) {
			t.Errorf("%q: data_dir is %q and the keyring %q; want %q and %q", tc.settings, s.DataDir, s.KeyringPath, tc.dataDir, tc.keyring)
		}
	}
}

// The unit sets no data_dir, so its agent and the commands agree. That of 0.13.0 did, and its directory stays in use.
func TestUserUnitUsesTheStateDirectory(t *testing.T) {
	if unit, err := os.ReadFile("../../../../scripts/package/heartbeat-user.service"); err != nil || strings.Contains(string(unit), "DATA_DIR") {
		t.Errorf("the unit sets data_dir, or cannot be read: %v", err)
	}
	for _, inUse := range []string{".config/heartbeat", ".local/state/heartbeat"} {
		home := t.TempDir()
		dir, file := filepath.Join(home, inUse), filepath.Join(home, ".config/heartbeat/agent.yaml")
		err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.MkdirAll(filepath.Join(dir, "nodes/db"), 0o700),
			os.WriteFile(file, []byte("node: {name: db}\n"), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		s, err := Resolve(Sources{File: file, Env: []string{"HOME=" + home},
			Saved: func(in string) Saved { return map[string]Saved{dir: {Node: "db"}}[in] }})
		if err != nil || s.DataDir != dir {
			t.Errorf("with state in %s: %v, %v", inUse, s, err)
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
