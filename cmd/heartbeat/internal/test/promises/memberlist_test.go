//go:build system

package promises

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// shell runs a script in a module outside the checkout and returns its output.
func shell(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	cmd := exec.Command("sh", "-e")
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(script)
	cmd.Env = slices.Concat(os.Environ(), []string{"CGO_ENABLED=0", "GOFLAGS=-trimpath -gcflags=all=-dwarf=false -modcacherw", "GOSUMDB=off"}, env)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// TestMemberlistGuide runs the example of docs/go/memberlist.md by the commands there.
func TestMemberlistGuide(t *testing.T) {
	testtier.System(t)
	root, work := repository(t), t.TempDir()
	checkout, dir := filepath.Join(work, "heartbeat"), filepath.Join(work, "split")
	testtier.Need(t, exec.Command("git", "-C", root, "rev-parse", "HEAD").Run() == nil, "git and a clone of the repository")
	blocks := map[string][]string{}
	for _, m := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(string(read(t, filepath.Join(root, "docs", "go/memberlist.md"))), -1) {
		blocks[m[1]] = append(blocks[m[1]], m[2])
	}
	if len(blocks["go"]) != 1 || len(blocks["sh"]) != 2 {
		t.Fatalf("the guide has %d programs and %d scripts, want 1 and 2", len(blocks["go"]), len(blocks["sh"]))
	}
	copyTracked(t, root, checkout)
	write(t, filepath.Join(dir, "split_test.go"), []byte(blocks["go"][0]))
	out := shell(t, dir, blocks["sh"][0])
	for _, want := range []string{"TestUpstream: 3 of 6 members after 10m0s", "TestHeartbeat: 6 of 6 members"} {
		if !strings.Contains(out, want) || !strings.Contains(blocks["text"][0], want) {
			t.Errorf("the output or the guide lacks %q:\n%s", want, out)
		}
	}
	// From a Git server, the overlay has to work in the module cache.
	t.Run("replay", func(t *testing.T) {
		env := append(gitServer(t, checkout), "GOPRIVATE=git.example.test")
		shell(t, dir, "go mod edit -replace heartbeat=git.example.test/team/heartbeat.git@v0.13.0\ngo mod tidy", env...)
		healed := regexp.MustCompile(`TestHeartbeat: .*`)
		results := healed.FindAllString(shell(t, dir, strings.Repeat(blocks["sh"][1], 3), env...), -1)
		if len(results) != 3 || len(slices.Compact(slices.Clone(results))) != 1 {
			t.Errorf("three runs of one seed gave %q", results)
		}
	})
}

const importerProgram = `package main

import (
	"fmt"

	%q
)

func main() {
	conf := memberlist.DefaultLANConfig()
	conf.BindAddr, conf.BindPort = "127.0.0.1", 0
	m, err := memberlist.Create(conf)
	if err != nil {
		panic(err)
	}
	n, err := m.Join([]string{m.LocalNode().Address()})
	fmt.Println("joined", n, err, len(m.Members()), m.Leave(0), m.Shutdown())
}
`

// TestMemberlistImporter builds a small program beside the modules whose versions memberlist.md names.
func TestMemberlistImporter(t *testing.T) {
	testtier.System(t)
	dir := t.TempDir()
	write(t, filepath.Join(dir, "ours", "main.go"), fmt.Appendf(nil, importerProgram, "heartbeat/gossip/memberlist"))
	write(t, filepath.Join(dir, "others", "others.go"), []byte(`package others

import (
	_ "github.com/hashicorp/consul/api"
	_ "github.com/hashicorp/raft"
	_ "heartbeat/gossip"
)
`))
	out := shell(t, dir, "go mod init example.org/small\ngo mod edit -replace heartbeat="+repository(t)+
		" -require github.com/hashicorp/consul/api@v1.35.0\n"+
		"go get github.com/hashicorp/raft@v1.8.0 github.com/hashicorp/serf@v0.11.0\n"+
		"go mod tidy\ngo build -ldflags=-s -o bin/ ./...\nbin/ours\ngo list -m github.com/hashicorp/memberlist")
	if !strings.Contains(out, "joined 1 <nil> 1 <nil> <nil>") || !strings.HasSuffix(out, "memberlist v0.7.0\n") {
		t.Errorf("got:\n%s", out)
	}
}
