//go:build system

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"heartbeat/simulator/testtier"
)

// TestReplicationGuide is TestManual for a page whose reader has a checkout and Go.
func TestReplicationGuide(t *testing.T) {
	testtier.System(t)
	testtier.Need(t, os.Getuid() == 0, "root")
	for _, name := range []string{"bash", "ip", "curl", "go"} {
		testtier.NeedProgram(t, name)
	}
	t.Parallel()
	// The reader's shell has no network and a minute for each step, so it gets warm caches.
	build := exec.Command("sh", "-c", `go build -o /dev/null ./cmd/blobstore &&
		go env | grep -E '^(GOCACHE|GOMODCACHE|GOFLAGS|GOROOT|CGO_ENABLED)='`)
	build.Dir, build.Stderr = repository(t), t.Output()
	env, err := build.Output()
	if err != nil {
		t.Fatal(err)
	}
	sh := newReaderShell(t)
	sh.follow(manualStep{command: fmt.Sprintf("set -a\n%sset +a\nPATH=$GOROOT/bin:$PATH\ncd %q", env, build.Dir)})
	for _, step := range manualSteps(t, "cmd/blobstore/README.md") {
		sh.follow(step)
	}
	sh.follow(manualStep{command: "test ! -e ~/blobstore-demo"})
}
