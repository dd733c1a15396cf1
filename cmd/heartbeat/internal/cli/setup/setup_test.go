//go:build unix

package setup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"heartbeat/cmd/heartbeat/internal/base/account"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newHost has the configuration of a fresh package.
func newHost(t *testing.T) Host {
	key, err := gossip.GenerateKey(256)
	must(t, err)
	h := Host{ConfigFile: filepath.Join(t.TempDir(), "agent.yaml"), DataDir: t.TempDir(), Owner: account.Self(), Keyring: []byte(`["` + key + `"]`)}
	packaged, err := os.ReadFile("../../../../../scripts/package/agent.yaml")
	must(t, err)
	must(t, os.WriteFile(h.ConfigFile, packaged, 0o644))
	return h
}

func dataFiles(t *testing.T, h Host) (names []string) {
	entries, err := os.ReadDir(h.DataDir)
	must(t, err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func TestOnlyTheFirstHostGetsThePermit(t *testing.T) {
	first, other := newHost(t), newHost(t)
	first.Name, first.Voters = "#1", []string{"n1", "007", "true"}
	other.Seeds = []string{"[fd00::1]:7946"}
	for h, want := range map[*Host][]string{&first: {"bootstrap-voters", "keyring.json"}, &other: {"keyring.json"}} {
		must(t, h.Write())
		if got := dataFiles(t, *h); !slices.Equal(got, want) {
			t.Errorf("the data directory has %q, want %q", got, want)
		}
		s, err := config.Resolve(config.Sources{File: h.ConfigFile})
		must(t, err)
		if h.Name != "" && s.Gossip.Name != h.Name || !slices.Equal(s.Seeds, h.Seeds) || !slices.Equal(s.BootstrapVoters, h.Voters) {
			t.Errorf("read back as %q, %q, %q", s.Gossip.Name, s.Seeds, s.BootstrapVoters)
		}
		_, err = gossip.LoadKeyring(s.KeyringPath)
		must(t, err)
	}
}

func TestAFailureChangesNothing(t *testing.T) {
	configured := func(text string) func(*Host) error {
		return func(h *Host) error { return os.WriteFile(h.ConfigFile, []byte(text), 0o644) }
	}
	for why, c := range map[string]struct {
		prepare func(*Host) error
		want    error
	}{
		"a second init":   {(*Host).Write, fs.ErrExist},
		"a setting":       {configured("probe: {interval: 2s}"), fs.ErrExist},
		"services":        {configured("services: {instances: [{name: web}]}"), fs.ErrExist},
		"an invalid file": {configured("prob: 1"), fs.ErrExist},
		"a key":           {func(h *Host) error { return os.WriteFile(h.KeyringFile(), []byte("[]"), 0o600) }, fs.ErrExist},
		"an ssh banner":   {func(h *Host) error { h.Keyring = []byte("Welcome\n"); return nil }, ErrKeyring},
		"a short key":     {func(h *Host) error { h.Keyring = []byte(`["AAAA"]`); return nil }, ErrKeyring},
		"the last step":   {func(h *Host) error { return os.RemoveAll(filepath.Dir(h.ConfigFile)) }, fs.ErrNotExist},
	} {
		h := newHost(t)
		must(t, c.prepare(&h))
		state := func() []string {
			text, _ := os.ReadFile(h.ConfigFile)
			key, _ := os.ReadFile(h.KeyringFile())
			return append(dataFiles(t, h), string(text), string(key))
		}
		before := state()
		h.Voters = []string{"n1"}
		if err := h.Write(); !errors.Is(err, c.want) || !slices.Equal(state(), before) {
			t.Errorf("%s: got %v and the files %q", why, err, dataFiles(t, h))
		}
	}
}
