//go:build system

package promises

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// TestPublishing renames a copy of the module, tags it on a Git server, and installs and imports it from there.
func TestPublishing(t *testing.T) {
	testtier.System(t)
	const path = "git.example.test/team/heartbeat.git"
	root, checkout, dir := repository(t), t.TempDir(), t.TempDir()
	testtier.Need(t, exec.Command("git", "-C", root, "rev-parse", "HEAD").Run() == nil, "git and a clone of the repository")
	copyTracked(t, root, checkout)
	shell(t, checkout, "git init -q\ngit add -A\ngit -c user.name=test -c user.email=test@example.test commit -qm Copy\n"+
		"sh scripts/rename-module.sh "+path)
	write(t, filepath.Join(dir, "main.go"), fmt.Appendf(nil, importerProgram, path+"/gossip/memberlist"))
	out := shell(t, dir, "go install "+path+"/cmd/heartbeat@latest\n"+
		"go mod init example.org/small\ngo get "+path+"/gossip/memberlist\ngo run .",
		append(gitServer(t, checkout), "GOPRIVATE=git.example.test", "GOBIN="+dir)...)
	if !strings.Contains(out, "joined 1 <nil>") {
		t.Errorf("the importing program printed:\n%s", out)
	}

	binary, network := filepath.Join(dir, "heartbeat"), fmt.Sprintf("127.%d.%d.", 2+rand.IntN(250), rand.IntN(256))
	for _, n := range []string{"1", "2", "3"} {
		agent := exec.CommandContext(t.Context(), binary, "agent", "--name", "n"+n, "--bind", network+n,
			"--api", network+n+":7947", "--join", network+"1", "--data-dir", t.TempDir())
		agent.Dir, agent.Stderr, agent.Env = dir, t.Output(), []string{"HOME=" + dir}
		if err := agent.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = agent.Wait() })
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		members, _ := exec.Command(binary, "members", "--address", network+"1:7947").CombinedOutput()
		if strings.Contains(string(members), network+"2") && strings.Contains(string(members), network+"3") {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the installed agents formed no cluster:\n%s", members)
		}
	}
}
