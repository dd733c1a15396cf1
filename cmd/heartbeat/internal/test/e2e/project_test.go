//go:build unix

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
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

// down removes the project, and checks that nothing is left.
func (p *project) down() {
	if _, err := p.run(3*time.Minute, "make", "compose-down", "COMPOSE="+strings.Join(p.with(), " ")); err != nil {
		p.t.Error(err)
	}
	if left := p.leftovers(); len(left) > 0 {
		p.t.Errorf("left behind: %v", left)
	}
}

func exitCode(err error) int {
	if err == nil {
		return 0
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	return -1
}
