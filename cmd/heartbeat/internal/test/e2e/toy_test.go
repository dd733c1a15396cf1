//go:build unix && system

package e2e

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// buildWithToy builds heartbeat with the files in testdata/toy, and one more line in each of three lists.
func buildWithToy(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../../../../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	files := map[string]string{
		root + "/gossip/internal/pokes/component.go": "testdata/toy/component.go.txt",
		root + "/gossip/httpapi/pokes.go":            "testdata/toy/routes.go.txt",
		root + "/cmd/heartbeat/internal/cli/poke.go": "testdata/toy/command.go.txt",
	}
	for _, edit := range []struct{ file, before, line string }{
		{"gossip/node.go", `"heartbeat/gossip/internal/sessions"`, `"heartbeat/gossip/internal/pokes"`}, // its import
		{"gossip/node.go", "sessions.Component(", "pokes.Component(h),"},
		{"gossip/httpapi/routes.go", "s.sessionsAPI(),", "s.pokesAPI(),"},
		{"cmd/heartbeat/internal/cli/commands.go", "a.sessionsCmd(),", "a.pokeCommand(),"},
	} {
		path := filepath.Join(root, edit.file)
		source, err := os.ReadFile(cmp.Or(files[path], path))
		if err != nil || strings.Count(string(source), edit.before) != 1 {
			t.Fatalf("%s does not have %s once: %v", edit.file, edit.before, err)
		}
		files[path] = filepath.Join(dir, filepath.Base(path))
		edited := strings.Replace(string(source), edit.before, edit.line+"\n"+edit.before, 1)
		if err := os.WriteFile(files[path], []byte(edited), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": files})
	if err := errors.Join(err, os.WriteFile(dir+"/overlay.json", overlay, 0o600)); err != nil {
		t.Fatal(err)
	}
	build := exec.Command("go", "build", "-trimpath", "-ldflags", "-s -w",
		"-overlay", dir+"/overlay.json", "-o", dir+"/heartbeat", "heartbeat/cmd/heartbeat")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir + "/heartbeat"
}

// A new capability gets a command, a route, messages, events, a metric, a feature name, a saved file, a problem
// code and a help group.
func TestToyCapability(t *testing.T) {
	testtier.System(t)
	n1 := newAgent(t, "n1")
	n1.binary = buildWithToy(t)
	info := n1.start()
	if !info.Features.Has("pokes") {
		t.Errorf("features: %s", info.Features)
	}
	n2 := newAgent(t, "n2", "CLUSTER_SEEDS="+info.Advertise)
	n2.binary = n1.binary
	n2.start()
	eventually(t, n2.sees(2, 0, 0))
	if out, err := exec.Command(n2.binary, "poke", "n1", "--address", n2.api).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	events := followEvents(t, n1, "--kind", "poke")
	eventually(t, func() error { return events.contains("poked by n2") })
	if out, _ := exec.Command(n2.binary, "status", "--address", n2.api).CombinedOutput(); !strings.Contains(
		string(out), "pokes on n1: 1") {
		t.Errorf("status does not describe the toy's problem:\n%s", out)
	}
	if out, _ := exec.Command(n2.binary, "help").CombinedOutput(); !strings.Contains(
		string(out), "\nPoking:\n  poke  poke a member\n\nOther:") {
		t.Errorf("help does not list the toy's group after those of lower rank:\n%s", out)
	}
	if err := n1.stop(); err != nil {
		t.Fatal(err)
	}
	n1.start()
	if got := n1.metrics()["heartbeat_pokes_total"]; got != 1 {
		t.Errorf("%v pokes after a restart, want 1", got)
	}
}
