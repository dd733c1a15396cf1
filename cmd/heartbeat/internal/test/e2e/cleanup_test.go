//go:build unix

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestCleanUpRecipeSparesAMinority(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../../docs/operate/cluster.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "### Remove many hosts")
	recipe := strings.TrimPrefix(strings.Split(section, "```")[1], "sh")
	agents := startCluster(t, 3, "NODE_TAGS=condition=degraded") // a tag must not pass for the condition
	n1 := agents[0]
	cleanUp := func() string {
		cmd := exec.Command("sh", "-c", recipe)
		cmd.Env = []string{"HEARTBEAT_ADDRESS=" + n1.api, "PATH=" + filepath.Dir(program) + ":" + os.Getenv("PATH")}
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return string(out)
	}
	wantIn(t, cleanUp(), "removed from the member list")
	for _, a := range agents {
		if err := a.stop(); err != nil {
			t.Fatal(err)
		}
	}
	n1.start() // the others have outlived it, so they may be running
	eventually(t, n1.shows("no majority", "status"))
	if out := cleanUp(); out != "" {
		t.Errorf("the recipe has run on a minority: %s", out)
	}
	_, errs, _ := heartbeat(t, nil, "force-leave", "--state", "failed", "--api", n1.api)
	wantIn(t, errs, "may be running")
}
