//go:build system

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/simulator/testtier"
)

const consulToken = "consul-test-0123456789"

// consulHost is an agent with a Consul listener, at an address of its own.
type consulHost struct {
	*agent
	ip, consul, gossip string
}

func newConsulHost(t *testing.T, name, ip string, env ...string) *consulHost {
	token := filepath.Join(t.TempDir(), "app.token")
	if err := os.WriteFile(token, []byte(consulToken), 0o600); err != nil {
		t.Fatal(err)
	}
	port := testport.Reserve(t, ip)
	h := &consulHost{ip: ip, consul: ip + ":18500", gossip: fmt.Sprint(ip, ":", port)}
	h.agent = newAgent(t, name, append(env, "NETWORK_BIND="+ip, fmt.Sprint("NETWORK_PORT=", port),
		"CONSUL_ADDRESS="+h.consul, "API_ROLES_APP=token:"+token, "SERVICES_DIR=")...)
	return h
}

func (h *consulHost) crash() {
	h.signal(syscall.SIGKILL)
	awaitExit(h.t, h.name, h.done)
}

func (h *consulHost) request(method, path, body string) (*http.Response, error) {
	return h.requestAs(consulToken, method, path, body)
}

func (h *consulHost) requestAs(token, method, path, body string) (*http.Response, error) {
	req, err := http.NewRequest(method, "http://"+h.consul+"/v1/"+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Close = true
	req.Header.Set("X-Consul-Token", token)
	resp, err := (&http.Client{Timeout: time.Minute}).Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text)
	}
	return resp, err
}

// consulClient is the command line of a program in testdata/consul.
type consulClient []string

func (c consulClient) command(t *testing.T, h *consulHost, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), c[0], slices.Concat(c[1:], args)...)
	cmd.Env = []string{"CONSUL_HTTP_ADDR=" + h.consul, "CONSUL_HTTP_TOKEN=" + consulToken}
	return cmd
}

func (c consulClient) run(t *testing.T, h *consulHost, args ...string) string {
	t.Helper()
	out, err := c.command(t, h, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", c, args, err, out)
	}
	return string(out)
}

// startClient runs a command until the test ends, and returns its standard output.
func startClient(t *testing.T, cmd *exec.Cmd) *syncBuffer {
	var stdout, stderr syncBuffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Wait() // its context has killed it
		if t.Failed() {
			t.Logf("%s:\n%s%s", cmd.Path, &stdout, &stderr)
		}
	})
	return &stdout
}

// startVMAgent returns a function that lists the IDs of the instances that vmagent scrapes.
func startVMAgent(t *testing.T, program string, h *consulHost) func() string {
	sink := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNoContent)
	}))
	t.Cleanup(sink.Close)
	dir, listen := t.TempDir(), h.ip+":18429"
	config := fmt.Sprintf(`scrape_configs:
- job_name: web
  consul_sd_configs: [{server: "%s", token: %s, tags: [blue]}]
  relabel_configs:
  - {source_labels: [__meta_consul_health], regex: passing, action: keep}
  - {source_labels: [__meta_consul_service_id], target_label: id}
`, h.consul, consulToken)
	if err := os.WriteFile(filepath.Join(dir, "scrape.yaml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "-promscrape.config=scrape.yaml", "-httpListenAddr="+listen,
		"-promscrape.consulSDCheckInterval=1s", "-remoteWrite.url="+sink.URL)
	cmd.Dir, cmd.Env = dir, []string{}
	startClient(t, cmd)
	return func() string {
		resp, err := http.Get("http://" + listen + "/api/v1/targets")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		var targets struct {
			Data struct {
				ActiveTargets []struct{ Labels struct{ ID string } }
			}
		}
		if err := json.NewDecoder(resp.Body).Decode(&targets); err != nil {
			return err.Error()
		}
		var ids []string
		for _, target := range targets.Data.ActiveTargets {
			ids = append(ids, target.Labels.ID)
		}
		slices.Sort(ids)
		return fmt.Sprint(ids)
	}
}

// TestConsulClients has three unmodified clients follow a service through n1, while its instances run on n2 and n3.
func TestConsulClients(t *testing.T) {
	testtier.System(t)
	vmagent := testtier.NeedProgram(t, "vmagent")
	need(t, exec.Command("/usr/bin/python3", "-c", "import consul").Run() == nil, "Debian's python3-consul2")
	python := consulClient{"/usr/bin/python3", "testdata/consul/client.py"}
	goClient := consulClient{filepath.Join(t.TempDir(), "consul")}
	if out, err := exec.Command("go", "build", "-C", "testdata/consul", "-o", goClient[0]).CombinedOutput(); err != nil {
		t.Fatalf("cannot build the Go client: %v\n%s", err, out)
	}

	n2 := newConsulHost(t, "n2", "127.64.85.2")
	n1 := newConsulHost(t, "n1", "127.64.85.1", "CLUSTER_SEEDS="+n2.gossip)
	n3 := newConsulHost(t, "n3", "127.64.85.3", "CLUSTER_SEEDS="+n2.gossip)
	n1.start()
	if resp, err := n1.request("GET", "health/service/web", ""); resp == nil || resp.StatusCode != 500 {
		t.Errorf("an agent that has not joined must answer 500: %v", err)
	}
	n2.start()
	n3.start()
	eventually(t, n1.sees(3, 0, 0))
	eventually(t, func() error { _, err := n1.request("GET", "status/leader", ""); return err })

	sees := map[string]func() string{"vmagent": startVMAgent(t, vmagent, n1)}
	histories := map[string]*syncBuffer{}
	for name, client := range map[string]consulClient{"Go": goClient, "Python": python} {
		out := startClient(t, client.command(t, n1, "watch"))
		histories[name] = out
		sees[name] = func() string {
			text := strings.TrimSpace(out.String())
			return text[strings.LastIndex(text, "\n")+1:]
		}
	}
	allSee := func(step, want string) {
		t.Helper()
		began := time.Now()
		for name, list := range sees {
			eventually(t, func() error {
				if got := list(); got != want {
					return fmt.Errorf("%s: %s sees %s, want %s", step, name, got, want)
				}
				return nil
			})
		}
		t.Logf("%s: all clients see %s after %v", step, want, time.Since(began).Round(time.Millisecond))
	}
	allSee("unknown service", "[]")

	servers := map[string]*http.Server{}
	register := func(client consulClient, h *consulHost, id string) {
		ln, err := net.Listen("tcp", h.ip+":0")
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
		servers[id] = server
		go server.Serve(ln)
		t.Cleanup(func() { server.Close() })
		client.run(t, h, "register", id, ln.Addr().String())
	}
	register(goClient, n2, "a")
	register(python, n2, "b")
	register(goClient, n2, "c")
	register(python, n3, "d")
	allSee("registration", "[a b c d]")
	wantIn(t, goClient.run(t, n1, "catalog"), "self n1 0\n", "leader true [dc1]\n", "nodes 3 3\n",
		"services map[web:[blue]]\n", "first a map[version:2] {5 1}\n", "checks 4 passing\n", "kv 0 true\n")

	goClient.run(t, n2, "maintenance", "a", "true")
	python.run(t, n3, "maintenance", "d", "true")
	allSee("maintenance", "[b c]")
	goClient.run(t, n2, "maintenance", "a", "false")
	python.run(t, n3, "maintenance", "d", "false")
	allSee("end of maintenance", "[a b c d]")

	servers["c"].Close()
	allSee("killed server", "[a b d]")

	goClient.run(t, n2, "maintenance", "a", "false") // returns once n2 has saved the failure too

	// Neither restart may remove an instance, even for a moment: that of the queried agent, or that of an owner.
	for _, h := range []*consulHost{n1, n2} {
		h.crash()
		h.start()
		eventually(t, h.sees(3, 0, 0))
	}
	n3.crash()
	servers["d"].Close()
	allSee("agent restarts, then a killed host", "[a b]")
	for name, history := range histories {
		text := history.String()
		_, since, _ := strings.Cut(text[strings.LastIndex(text, "[a b c d]\n"):], "\n")
		if lists := slices.Compact(strings.Split(strings.TrimSpace(since), "\n")); fmt.Sprint(lists) != "[[a b d] [a b]]" {
			t.Errorf("after the server was killed, %s saw %v", name, lists)
		}
	}

	goClient.run(t, n2, "deregister", "a")
	python.run(t, n2, "deregister", "b")
	allSee("deregistration", "[]")
}

// TestConsulBlockingQueryCost holds 2,000 distinct queries, which is more than the limits for connections and reads.
func TestConsulBlockingQueryCost(t *testing.T) {
	testtier.System(t)
	const queries, window = 2000, 5 * time.Second
	h := newConsulHost(t, "n1", "127.64.85.4")
	h.start()
	must := func(method, path, body string) {
		t.Helper()
		if _, err := h.request(method, path, body); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, func() error { _, err := h.request("GET", "status/leader", ""); return err })
	cpuSeconds := func() float64 { // not from /metrics, which takes time to count the open files
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", h.cmd.Process.Pid))
		if err != nil {
			t.Fatal(err)
		}
		var user, system float64
		if _, err := fmt.Sscan(strings.Join(strings.Fields(string(stat))[13:15], " "), &user, &system); err != nil {
			t.Fatal(err)
		}
		return (user + system) / 100
	}
	idleCPU := func() float64 {
		before := cpuSeconds()
		<-time.After(window)
		return cpuSeconds() - before
	}
	blocked := func(want int) func() error {
		return func() error {
			if got := h.metrics()[`heartbeat_api_streams{stream="blocking"}`]; int(got) != want {
				return fmt.Errorf("%v queries are blocked, want %d", got, want)
			}
			return nil
		}
	}
	// The measurements end before the agent releases the memory of its startup, which it does after a minute.
	cpuBefore, memoryBefore := idleCPU(), h.resident()

	readers := make([]*bufio.Reader, queries)
	receive := func(i int) (index, body string) {
		resp, err := http.ReadResponse(readers[i], nil)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("query %d: %v, %v", i, resp, err)
		}
		text, _ := io.ReadAll(resp.Body)
		return resp.Header.Get("X-Consul-Index"), string(text)
	}
	for i := range readers {
		conn, err := net.Dial("tcp", h.consul)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(3 * time.Minute))
		readers[i] = bufio.NewReader(conn)
		const request = "GET /v1/health/service/s%d?passing&index=%s HTTP/1.1\r\nHost: localhost\r\nX-Consul-Token: %s\r\n\r\n"
		fmt.Fprintf(conn, request, i, "0", consulToken)
		index, _ := receive(i)
		fmt.Fprintf(conn, request, i, index, consulToken)
	}
	eventually(t, blocked(queries))
	each := (h.resident() - memoryBefore) / queries
	<-time.After(window) // for the garbage of their arrival to be collected
	cpu := idleCPU()
	t.Logf("%d blocking queries: %d bytes of resident memory each; %.2f CPU seconds in %v, and %.2f without them",
		queries, each, cpu, window, cpuBefore)
	if each > 50_000 || cpu > cpuBefore+0.02*window.Seconds() {
		t.Error("they may cost 50 kB each, and no CPU time")
	}

	if _, err := h.client.Ready(t.Context()); err != nil {
		t.Errorf("the health check fails beside them: %v", err)
	}
	must("GET", "catalog/services", "")
	must("PUT", "agent/service/register", `{"Name":"s7"}`)
	_, body := receive(7)
	wantIn(t, body, `"ID":"s7"`)
	must("PUT", "agent/service/register", `{"Name":"s1999"}`)
	receive(1999)
	eventually(t, blocked(queries-2)) // no client asks again, so a query that woke is missing for good
	if err := h.stop(); err != nil {
		t.Errorf("the agent did not stop cleanly: %v", err)
	}
}
