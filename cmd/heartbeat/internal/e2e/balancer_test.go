//go:build unix

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"heartbeat/simulator/testtier"
)

// TestBalancers has real balancers with the configurations of docs/traffic.md follow the cluster: make demo-traffic. Requests may fail for five seconds after a crash, none
// may when a server is drained before it ends, and a server that runs gets requests whatever becomes of the agent beside the balancer.
func TestBalancers(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	demo := filepath.Join(t.TempDir(), "demo-traffic")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", demo, "../../../../scripts/demo-traffic").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var running sync.WaitGroup
	defer running.Wait()
	network := 0
	for story, none := range map[string]string{"servers": "server 3 is drained", "agent": "the agent is cut off"} {
		for _, balancer := range []string{"haproxy", "nginx", "nginx-file"} {
			network++
			args := []string{"-story", story, "-cut-off", "6s", "-balancer", balancer, "-network", fmt.Sprintf("127.72.%d.", network), "-heartbeat", program, "-manual", "../../../../docs/traffic.md"}
			running.Go(func() { // they mostly wait, so all run at once
				t.Run(story+"/"+balancer, func(t *testing.T) { playTraffic(t, demo, none, args) })
			})
		}
	}
}

// playTraffic plays a story, in which no request may fail after that sentence.
func playTraffic(t *testing.T, demo, none string, args []string) {
	needed, _, _ := strings.Cut(filepath.Base(t.Name()), "-")
	_, err := exec.LookPath(needed)
	need(t, err == nil, needed)
	if strings.Contains(t.Name(), "/agent/") {
		needNamespaces(t)
	}
	cmd := exec.CommandContext(t.Context(), demo, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")} // HEARTBEAT_BIN is no setting of an agent
	out, err := cmd.CombinedOutput()
	if err != nil || !regexp.MustCompile(`(?m)^`+none+`.* [1-9]\d* requests, 0 failed$`).Match(out) {
		t.Errorf("%v\n%s", err, out)
	}
}
