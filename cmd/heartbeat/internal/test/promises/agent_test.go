//go:build unix

package promises

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/cli"
	"heartbeat/cmd/heartbeat/internal/test/envtest"
	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/gossip"
	"heartbeat/simulator/testtier"
)

// asProgram, set in the environment, turns the test binary into the heartbeat program.
const asProgram = "PROMISES_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) == "" {
		testtier.ShortenTempDir()
		envtest.ClearSettings()
		os.Exit(m.Run())
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	code := cli.Run(ctx, os.Args, os.Stdin, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// TestAgent starts a real agent on the data directory that f3e54e8 wrote, and pins what only a running agent shows.
func TestAgent(t *testing.T) {
	a := startAgent(t)
	if !t.Run("stored", func(t *testing.T) { testStored(t, a) }) {
		return
	}
	hook := a.background(t, "--address", "unix:"+a.socket, "lead", "run", "db", "--", "sh", "-c", "env; echo done; exec sleep 600")
	await(t, hook, "\ndone\n")
	event := a.background(t, "--address", "unix:"+a.socket, "events", "--last", "1000", "--kind", "lead", "--run", "--",
		"sh", "-c", "env; echo done; exec sleep 600")
	await(t, event, "\ndone\n")
	t.Run("variables", func(t *testing.T) { testVariables(t, hook(), event()) })
	t.Run("dns", func(t *testing.T) { testDNS(t, a) })
	t.Run("templates", func(t *testing.T) { testTemplates(t, a) })
	t.Run("metrics", func(t *testing.T) { testMetrics(t, a) })
}

// agent is node n1 of the samples.
type agent struct{ home, socket, dns string }

func startAgent(t *testing.T) *agent {
	cfg := gossip.LAN()
	cfg.Name, cfg.Cluster, cfg.Bind, cfg.Port = "n2", "samples", "127.0.0.1", 0
	peer, err := gossip.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { peer.Close() })

	a := &agent{home: t.TempDir(), dns: testport.Address(t)}
	a.socket = filepath.Join(a.home, "api.sock")
	copySamples(t, a.home, peer.View().Self().Addr.String())
	args := []string{"agent"}
	for _, setting := range []string{
		"node.name=n1", "cluster.name=samples", "network.bind=127.0.0.1", "network.port=0", "leave.rejoin=true",
		"encryption.keyring=none", // the samples are those of a cluster without a key
		"api.address=unix:" + a.socket, "dns.address=" + a.dns, "data_dir=" + a.home + "/data", "services.dir=" + a.home + "/services",
	} {
		args = append(args, "--set", setting)
	}
	a.background(t, args...)
	return a
}

// background runs the program until the test ends. The result returns its output so far.
func (a *agent) background(t *testing.T, args ...string) func() string {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.CreateTemp(a.home, "output")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(self, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{asProgram + "=1", "PATH=" + os.Getenv("PATH")}, log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	output := func() string { return string(read(t, log.Name())) }
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("heartbeat %s:\n%s", strings.Join(args, " "), output())
		}
	})
	return output
}

// run runs a command against the agent, which must succeed.
func (a *agent) run(t *testing.T, line string) {
	t.Helper()
	if err := accepted(t, "--address unix:"+a.socket+" "+line); err != nil {
		t.Fatal(err)
	}
}

// get returns the body of a response, or the text of the error.
func (a *agent) get(t *testing.T, path string) string {
	dial := func(context.Context, string, string) (net.Conn, error) {
		return new(net.Dialer).DialContext(t.Context(), "unix", a.socket)
	}
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	resp, err := client.Get("http://localhost" + path)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return string(body)
}

// await polls until the text has contained each of the parts.
func await(t *testing.T, text func() string, parts ...string) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for _, part := range parts {
		for got := text(); !strings.Contains(got, part); got = text() {
			if time.Now().After(deadline) {
				t.Fatalf("%q is missing from:\n%s", part, got)
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
}
