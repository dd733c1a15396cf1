//go:build system

package promises

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/testtier"
)

// TestEmbedding builds the program of docs/go/embedding.md outside of the checkout, by the
// commands there, and runs it as a member of a cluster.
func TestEmbedding(t *testing.T) {
	testtier.System(t)
	root, work := repository(t), t.TempDir()
	testtier.Need(t, exec.Command("git", "-C", root, "rev-parse", "HEAD").Run() == nil, "git and a clone of the repository")
	program := regexp.MustCompile("(?s)```go\n(package main\n.*?)```").FindSubmatch(read(t, filepath.Join(root, "docs", "go/embedding.md")))
	if program == nil {
		t.Fatal("docs/go/embedding.md has no program")
	}
	copyTracked(t, root, filepath.Join(work, "heartbeat"))
	blocks := regexp.MustCompile("(?s)```(?:go)?\n(.*?)```").FindAllSubmatch(read(t, filepath.Join(root, "docs", "go/embedding.md")), -1)
	recipes := slices.DeleteFunc(blocks, func(b [][]byte) bool { return strings.HasPrefix(string(b[0]), "```go") })
	if len(recipes) != 2 {
		t.Fatalf("docs/go/embedding.md has %d recipes, not 2", len(recipes))
	}
	for i, from := range []struct {
		name string
		env  []string
	}{
		{"a folder", nil},
		{"a Git server", gitServer(t, filepath.Join(work, "heartbeat"))},
	} {
		t.Run(from.name, func(t *testing.T) {
			dir := filepath.Join(work, fmt.Sprint("program", i))
			write(t, filepath.Join(dir, "main.go"), program[1])
			build := exec.Command("sh", "-e")
			build.Dir = dir
			build.Stdin = strings.NewReader(regexp.MustCompile(`(?m)^\./watch .*`).ReplaceAllString(string(recipes[i][1]), ""))
			// As make build compiles, so that both find what the other has compiled.
			build.Env = slices.Concat(os.Environ(), []string{"CGO_ENABLED=0", "GOFLAGS=-trimpath -gcflags=all=-dwarf=false -modcacherw", "GOSUMDB=off"}, from.env)
			if out, err := build.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", recipes[i][1], err, out)
			}
			member(t, dir)
		})
	}
}

// member runs the program beside a node, which must see it join and leave.
func member(t *testing.T, dir string) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	// The program uses the default port, so each run has addresses of its own.
	network := fmt.Sprintf("127.%d.%d.", 2+rand.IntN(250), rand.IntN(256))
	ring, err := gossip.CreateKeyring(filepath.Join(dir, "keyring.json"), newKey(t))
	if err != nil {
		t.Fatal(err)
	}
	cfg := gossip.LAN()
	cfg.Name, cfg.Bind, cfg.Keyring = "n1", network+"1", ring
	node, err := gossip.Start(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	watcher := node.Watch(0)

	cmd := exec.CommandContext(ctx, "./watch", "n2", network+"2", network+"1")
	cmd.Dir = dir
	var problems bytes.Buffer
	cmd.Stderr = &problems
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(stdout)
	for _, want := range []string{"n1 " + network + "1:7946 alive", "n2 " + network + "2:7946 alive"} {
		if !lines.Scan() || lines.Text() != want {
			t.Errorf("the program says %q, not %q: %s", lines.Text(), want, &problems)
		}
	}
	web := gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing}
	if err := errors.Join(node.PostService(web), node.Announce("deploy", "v2")); err != nil {
		t.Fatal(err)
	}
	for missing := []string{"service web n1 passing", "announcement n1 deploy v2"}; len(missing) > 0; {
		if !lines.Scan() || strings.HasPrefix(lines.Text(), "unknown") {
			t.Fatalf("the program printed %q, want %q", lines.Text(), missing)
		}
		missing = slices.DeleteFunc(missing, func(want string) bool { return want == lines.Text() })
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	for lines.Scan() { // until it has ended
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("the program ended with %v: %s", err, &problems)
	}
	joined := false
	for {
		ev, err := watcher.Next(ctx)
		switch {
		case err != nil:
			t.Fatalf("n1 did not see n2 leave: %v", err)
		case ev.Change.Kind == membership.ChangeJoined:
			joined = true
		case ev.Change.Kind == membership.ChangeFailed:
			t.Fatalf("n1 held n2 failed, which had said goodbye: %s", ev.Change.Reason)
		case ev.Change.Kind == membership.ChangeLeft:
			if !joined {
				t.Error("n1 did not see n2 join")
			}
			return
		}
	}
}

func newKey(t *testing.T) string {
	t.Helper()
	key, err := gossip.GenerateKey(256)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// copyTracked copies what is under version control, as it is now.
func copyTracked(t *testing.T, from, to string) {
	t.Helper()
	for name := range strings.SplitSeq(strings.TrimRight(run(t, from, "git", "ls-files", "-z"), "\x00"), "\x00") {
		if _, err := os.Stat(filepath.Join(from, name)); err == nil { // else removed and not yet committed
			write(t, filepath.Join(to, name), read(t, filepath.Join(from, name)))
		}
	}
}

// gitServer offers the folder as git.example.test/team/heartbeat.git with the tag
// v0.13.0, and returns the environment in which that address leads to it.
func gitServer(t *testing.T, folder string) []string {
	t.Helper()
	served := t.TempDir()
	run(t, folder, "git", "init", "-q")
	run(t, folder, "git", "add", "-A")
	run(t, folder, "git", "-c", "user.name=test", "-c", "user.email=test@example.test", "commit", "-q", "-m", "A release")
	run(t, folder, "git", "tag", "v0.13.0")
	run(t, folder, "git", "clone", "-q", "--bare", ".", filepath.Join(served, "team", "heartbeat.git"))
	known := strings.TrimSpace(run(t, folder, "go", "env", "GOMODCACHE"))
	return []string{
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + served + "/.insteadOf", "GIT_CONFIG_VALUE_0=https://git.example.test/",
		"GIT_ALLOW_PROTOCOL=file:https",
		// The release goes into a cache of its own, which is filled from the usual one.
		"GOMODCACHE=" + t.TempDir(), "GOPROXY=file://" + filepath.Join(known, "cache", "download") + "," + strings.TrimSpace(run(t, folder, "go", "env", "GOPROXY")),
	}
}
