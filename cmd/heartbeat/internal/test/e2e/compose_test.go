//go:build unix && system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// composers returns the installed Compose, which is 1.29 on Debian 12, and the current one, built from its module.
func composers(t *testing.T) map[string][]string {
	t.Helper()
	installed := installedCompose(t)
	if os.Getenv("ONLY") == "ci" {
		t.Log("omitting the current Compose, whose build takes minutes; `make test-system` includes it")
		return map[string][]string{"installed": installed}
	}
	p := project{t: t, root: repository(t)}
	current := p.must(15*time.Minute, "go", "tool", "-modfile=scripts/compose.mod", "-n", "github.com/docker/compose/v5/cmd")
	return map[string][]string{"installed": installed, "current": {strings.TrimSpace(current)}}
}

// TestCompose goes from the source code to nothing left, by the commands that people use.
func TestCompose(t *testing.T) {
	testtier.System(t)
	all, toolchain := composers(t), toolchainImage(t)
	projects := map[string]*project{}
	for name, compose := range all { // before t.Parallel, because builds would disturb the other tests
		p := &project{t: t, name: fmt.Sprint("heartbeat-e2e-", name, os.Getpid()), root: repository(t), compose: compose, ports: freePorts(t)}
		subnet := freeSubnet(t, 100+50*len(projects), 50)
		p.env = []string{"HB_IMAGE=" + p.name, "HB_GO_IMAGE=" + toolchain, "HB_SUBNET=" + subnet, "HB_PORTS=" + p.ports,
			"WAIT=120", "DOCKER_BUILDKIT=0"}
		t.Cleanup(func() {
			p.t = t
			p.must(time.Minute, program, "fault", "clear", "--containers", "--project", p.name)
			p.down()
			p.must(time.Minute, "docker", "rmi", "--force", p.name)
		})
		p.must(10*time.Minute, p.with("up", "-d", "n1", "n2", "n3", "n4", "n5")...)
		p.down()
		projects[name] = p
	}
	t.Parallel()
	for name, p := range projects {
		t.Run(name, func(t *testing.T) {
			p.t = t
			t.Run("tutorial", func(t *testing.T) { // a subtest, so that its browser closes before the cluster
				own := *p
				own.t = t
				testTutorialPartition(t, &own)
			})
			testComposeLifecycle(t, p)
			p.down()
		})
	}
}

// testTutorialPartition runs the tutorial's commands up to the repair as they are printed.
func testTutorialPartition(t *testing.T, p *project) {
	tutorial, err := os.ReadFile(filepath.Join(p.root, "docs/start/tutorial.md"))
	lines := regexp.MustCompile("(?m)^(?:\\$ |`)(docker compose [^`\n]*)").FindAllStringSubmatch(string(tutorial), 11)
	if len(lines) < 11 {
		t.Fatalf("the tutorial has %d Compose commands (%v)", len(lines), err)
	}
	step := func(i int) []string { return p.typed(lines[i][1]) }
	up, ui, cut, members, status := step(0), step(2), step(3), step(4), step(5)
	split, why, partitions, heal := step(6), step(8), step(9), step(10)

	began := time.Now()
	p.must(3*time.Minute, up...)
	running := strings.Fields(p.must(time.Minute, "docker", "ps", "-q", "--filter", "label=com.docker.compose.project="+p.name))
	details := p.must(time.Minute, append([]string{"docker", "inspect"}, running...)...)
	if len(running) != 5 || strings.Contains(details, "docker.sock") {
		t.Fatalf("want only the five agents, and no container with the Docker socket:\n%s", details)
	}
	for id := range strings.FieldsSeq(p.must(time.Minute, p.with("ps", "-q", "n1", "n2", "n3", "n4", "n5")...)) {
		p.prints("n1\nn2\nn3\nn4\nn5\n", 0, "docker", "exec", id, "heartbeat", "members", "--format", "names")
	}
	p.prints("0 problems", 0, p.with("exec", "-T", "n1", "heartbeat", "doctor")...)

	const headline = "Network partition: n1, n2 | n3, n4, n5"
	const incident = "n1, n2 and n4, n5 cannot reach each other; n3 reaches both"
	_, out, _ := p.background(ui...)
	address := awaitMatch(t, out, `http://127.0.0.1:\d+/#token=\w{26}`)
	b := openPage(t, address, address)
	b.says("headline", "All 5 members are up") // so the page has the round trips from before the cut
	p.must(2*time.Minute, cut...)
	// The relay is n3, or n2 at the start of a chain.
	relays := regexp.MustCompile(`(?m)^n[45] +\S+ +alive \(via n[23]\)`)
	eventually(t, func() error {
		if out, err := p.run(time.Minute, members...); err != nil || len(relays.FindAllString(out, -1)) != 2 {
			return fmt.Errorf("want n4 and n5 alive via n2 or n3: %v\n%s", err, out)
		}
		return nil
	})
	p.prints(incident, 1, status...)
	p.prints(" INF ", 0, p.with("logs", "n1")...)
	b.says("headline", incident)
	b.says("links-toggle", "Hide")
	relayed := func(want string) func() error {
		return b.lists(`#rows :is([data-name=n4], [data-name=n5]) .rtt`, `innerText.replace(/^[\d.]+ | n[23]$/, '')`, want)
	}
	eventually(t, relayed("via"))
	eventually(t, b.lists("body", fmt.Sprintf("innerText.match(/%s|The current incident/g).join()", incident), incident+",The current incident"))
	b.shoot("compose-partial")

	p.must(2*time.Minute, split...)
	b.says("headline", headline)
	b.shoot("compose-partition")
	p.prints(headline, 1, partitions...)
	p.prints("n3 declares n1 failed", 0, why...)
	p.prints(`"condition": "minority"`, 0, p.with("exec", "-T", "n1", "heartbeat", "info", "--format", "json")...)
	p.prints("a crash cannot be ruled out", 0, p.with("exec", "-T", "n3", "heartbeat", "partitions")...)
	wantIn(t, p.must(2*time.Minute, heal...), "healed n1,n2 | n3,n4,n5")
	p.prints("n1 n2 n3 n4 n5", 0, partitions...)
	eventually(t, relayed("ms"))
	t.Logf("from up to healed: %v", time.Since(began).Round(time.Second))
}

func testComposeLifecycle(t *testing.T, p *project) {
	out := p.must(3*time.Minute, append([]string{"scripts/compose-wait.sh"}, p.with()...)...)
	wantIn(t, out, "All 5 nodes see each other", "127.0.0.1:"+p.ports+"1")
	out = p.must(time.Minute, p.with("exec", "-T", "n1", "/heartbeat", "members", "--state", "alive", "--format", "names")...)
	if out != "n1\nn2\nn3\nn4\nn5\n" {
		t.Fatalf("n1 lists as alive:\n%s", out)
	}
	if len(p.leftovers()) < 5 {
		t.Error("the search for leftovers does not see running containers")
	}

	token := filepath.Join(t.TempDir(), "token")
	p.must(time.Minute, "docker", "cp", p.container("n1")+":/keys/token", token)
	// state asks one node over its port on this machine's loopback what it
	// holds another one for.
	state := func(observer int, member string) (string, error) {
		address := fmt.Sprintf("127.0.0.1:%s%d", p.ports, observer)
		out, err := p.run(time.Minute, program, "members", "--address", address, "--token-file", token, "--format", "table")
		for line := range strings.Lines(out) {
			if f := strings.Fields(line); len(f) > 2 && f[0] == member {
				return f[2], nil
			}
		}
		return "", fmt.Errorf("n%d lists no %s: %w", observer, member, err)
	}
	become := func(member, want string, observers ...int) {
		t.Helper()
		for _, n := range observers {
			eventually(t, func() error {
				if got, err := state(n, member); err != nil || got != want {
					return fmt.Errorf("n%d holds %s %q, want %q (%v)", n, member, got, want, err)
				}
				return nil
			})
		}
	}
	become("n4", "alive", 1, 2, 3, 5)
	_, errs, status := heartbeat(t, nil, "members", "--address", "127.0.0.1:"+p.ports+"1")
	if status != 4 {
		t.Errorf("without the token: status %d\n%s", status, errs)
	}

	p.must(time.Minute, "docker", "kill", p.container("n4"))
	become("n4", "failed", 1, 2, 3, 5)
	p.must(2*time.Minute, p.with("start", "n4")...)
	become("n4", "alive", 1, 2, 3, 4, 5)
	p.must(2*time.Minute, p.with("stop", "n5")...)
	become("n5", "left", 1, 2, 3, 4)

	finding := startComposeUI(t, p) // before the replicas exist
	p.must(3*time.Minute, p.with("up", "-d", "--scale", "node=2", "node")...)
	added := strings.Fields(p.container("node"))
	if len(added) != 2 {
		t.Fatalf("the scaled service has the containers %v", added)
	}
	for _, id := range added {
		become(id[:12], "alive", 1)
	}
	testScaledSplit(t, p, finding)
}
