//go:build unix

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// project is one compose cluster with a name, a network and ports of its own,
// so that it stands beside a user's.
type project struct {
	t       *testing.T
	name    string
	root    string   // of the repository
	compose []string // docker-compose, or docker compose
	env     []string
	ports   string // all but the last digit
}

// run runs a command in the repository's root and returns its output.
func (p *project) run(timeout time.Duration, argv ...string) (string, error) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout) // used by Cleanup, too
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = p.root
	cmd.Env = append(os.Environ(), p.env...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	cmd.WaitDelay = 10 * time.Second
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("%s: %w\n%s", strings.Join(argv, " "), err, errorFirst(out.String()+errs.String()))
	}
	return out.String(), nil
}

var programError = regexp.MustCompile(`(?m)^(heartbeat|panic|fatal error): `)

// errorFirst moves the program's error, and all that follows it, to the top of its output. CI cuts a long failure.
func errorFirst(output string) string {
	at := programError.FindStringIndex(output)
	if at == nil || at[0] == 0 {
		return output
	}
	return output[at[0]:] + "--- before that ---\n" + output[:at[0]]
}

func TestErrorComesFirst(t *testing.T) {
	p := &project{t: t}
	_, err := p.run(time.Minute, "sh", "-c", "seq 100; seq 100 >&2; echo 'heartbeat: the cause' >&2; exit 2")
	if lines := strings.Split(fmt.Sprint(err), "\n"); len(lines) < 202 || lines[1] != "heartbeat: the cause" {
		t.Errorf("the error is %v", err)
	}
}

func (p *project) must(timeout time.Duration, argv ...string) string {
	p.t.Helper()
	out, err := p.run(timeout, argv...)
	if err != nil {
		p.t.Fatal(err)
	}
	return out
}

func (p *project) with(args ...string) []string {
	return append(append(append([]string{}, p.compose...), "-p", p.name), args...)
}

// typed turns a command from the manual into one for this project, which has no terminal.
func (p *project) typed(line string) []string {
	words := strings.Fields(strings.Replace(line, "compose exec ", "compose exec -T ", 1))
	if words[0] == "heartbeat" {
		return append([]string{program}, words[1:]...)
	}
	return p.with(words[2:]...)
}

// container is the ID of a service's container; names are compose's business. It asks Docker, because each
// start of Compose 1.29 takes half a second of CPU time.
func (p *project) container(service string) string {
	p.t.Helper()
	return strings.TrimSpace(p.must(time.Minute, "docker", "ps", "-aq",
		"--filter", "label=com.docker.compose.project="+p.name, "--filter", "label=com.docker.compose.service="+service))
}

// leftovers lists what of the project there is: containers, networks, volumes.
func (p *project) leftovers() []string {
	p.t.Helper()
	label := "label=com.docker.compose.project=" + p.name
	var all []string
	for _, argv := range [][]string{
		{"docker", "ps", "-aq", "--filter", label},
		{"docker", "network", "ls", "-q", "--filter", label},
		{"docker", "volume", "ls", "-q", "--filter", label},
	} {
		all = append(all, strings.Fields(p.must(time.Minute, argv...))...)
	}
	return all
}

// freePorts returns the first digits of six ports of which none is in use. They are below the ephemeral range, and
// the test holds the port that ends in 9, so that no other test takes them.
func freePorts(t *testing.T) string {
	t.Helper()
search:
	for prefix := 2000; prefix < 3000; prefix++ {
		for _, i := range []int{9, 0, 1, 2, 3, 4, 5} {
			ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d%d", prefix, i))
			if err != nil {
				continue search
			}
			if i == 9 {
				t.Cleanup(func() { _ = ln.Close() })
			} else {
				_ = ln.Close()
			}
		}
		return fmt.Sprint(prefix)
	}
	t.Fatal("no six free ports")
	return ""
}

func installedCompose(t *testing.T) []string {
	t.Helper()
	need(t, exec.Command("docker", "info").Run() == nil, "a Docker engine that this user may use")
	installed := []string{"docker-compose"}
	if _, err := exec.LookPath(installed[0]); err != nil {
		installed = []string{"docker", "compose"}
		need(t, exec.Command("docker", "compose", "version").Run() == nil, "docker-compose or docker compose")
	}
	return installed
}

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

// background starts a command. The returned function waits for its exit.
func (p *project) background(argv ...string) (*os.Process, *syncBuffer, func() error) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 5*time.Minute)
	cmd, out := exec.CommandContext(ctx, argv[0], argv[1:]...), new(syncBuffer)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = p.root, append(os.Environ(), p.env...), out, out, time.Second
	p.t.Cleanup(func() { cancel(); _ = cmd.Wait() })
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	return cmd.Process, out, cmd.Wait
}

// awaitMatch waits until the output matches, and returns the match.
func awaitMatch(t *testing.T, out *syncBuffer, pattern string) (match string) {
	t.Helper()
	eventually(t, func() error {
		if match = regexp.MustCompile(pattern).FindString(out.String()); match == "" {
			return fmt.Errorf("no %s in:\n%s", pattern, out.String())
		}
		return nil
	})
	return match
}

// prints repeats a command until it prints the text and exits with the code.
func (p *project) prints(text string, code int, argv ...string) {
	p.t.Helper()
	eventually(p.t, func() error {
		out, err := p.run(time.Minute, argv...)
		if !strings.Contains(out, text) || exitCode(err) != code {
			return fmt.Errorf("want %q and exit code %d: %v\n%s", text, code, err, out)
		}
		return nil
	})
}

// repository is its root directory.
func repository(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		t.Fatalf("cannot tell where the repository is: %v", err)
	}
	return strings.TrimSpace(string(out))
}

// testSubnets lie outside the default address pools of Docker, which hands those to the networks of parallel tests.
const testSubnets = "10.231.%d"

// freeSubnet returns one of count testSubnets that no interface has. Docker may have kept a network of an earlier run.
func freeSubnet(t *testing.T, first, count int) string {
	t.Helper()
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range rand.Perm(count) {
		if subnet := fmt.Sprintf(testSubnets, first+i); !strings.Contains(fmt.Sprint(addrs), subnet+".") {
			return subnet
		}
	}
	t.Fatal("all test subnets are in use; remove old networks with docker network prune")
	return ""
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

// down removes the project, and checks that nothing is left.
func (p *project) down() {
	if _, err := p.run(3*time.Minute, "make", "compose-down", "COMPOSE="+strings.Join(p.with(), " ")); err != nil {
		p.t.Error(err)
	}
	if left := p.leftovers(); len(left) > 0 {
		p.t.Errorf("left behind: %v", left)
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
