//go:build unix

package containerfault

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"heartbeat/simulator/inject/docker"
	"heartbeat/simulator/inject/kernelfault"
)

// fakeEngine is a Docker engine whose second helper fails at one step.
type fakeEngine struct {
	failAt string
	// report is what each helper prints once it has faults.
	report string
	// info and version are the bodies of those routes, if they are set.
	info, version string
	// inPod makes it refuse a helper that refers to another container, as Podman does.
	inPod bool

	mu      sync.Mutex
	helpers map[string]bool
	streams map[string]net.Conn // by helper
	created []docker.HostConfig
	peers   []netip.Addr // of the last faults
	applied int
	swept   int
	crashed bool // the container looping
}

func (e *fakeEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/version" { // of an engine that has dropped the preferred one
		fmt.Fprint(w, `{"ApiVersion":"1.52","MinAPIVersion":"1.44"}`)
		return
	}
	if body, found := map[string]string{"/v1.44/info": e.info, "/v1.44/version": e.version}[r.URL.Path]; found {
		fmt.Fprint(w, cmp.Or(body, "{}"))
		return
	}
	name, action, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v1.44/containers/"), "/")
	if action == "attach" {
		e.attach(w, name)
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	const running = `"State":{"Running":true}`
	const bridged = running + `,"NetworkSettings":{"Networks":{"n":{"IPAddress":"192.0.2.9"}},"SandboxKey":"/run/netns/n"}`
	container := map[string]string{
		"looping": bridged, "a": bridged, "b": bridged, "db": bridged + `,"Name":"/unrelated"`, "stopped": `"State":{}`, "offline": running,
		"onhost": running + `,"NetworkSettings":{"Networks":{"host":{}}}`,
		"guest":  running + `,"HostConfig":{"NetworkMode":"container:onhost"}`,
	}[name]
	switch {
	case name == "json":
		// As from podman-compose, without the oneoff label.
		const web = `{"NetworkSettings":{"Networks":{"n":{"Gateway":"192.0.2.254"}}},` +
			`"Labels":{"com.docker.compose.container-number":"1",` +
			`"com.docker.compose.service":"web","com.docker.compose.project":%q}}`
		fmt.Fprintf(w, "["+web+","+web+"]", "shop", "blog")
	case name == "create":
		var request struct{ HostConfig docker.HostConfig }
		_ = json.NewDecoder(r.Body).Decode(&request)
		if e.inPod && strings.HasPrefix(request.HostConfig.NetworkMode, "container:") {
			http.Error(w, `{"message":"container h depends on container a which is in a pod"}`, http.StatusInternalServerError)
			return
		}
		e.created = append(e.created, request.HostConfig)
		e.helpers[r.FormValue("name")] = true
		fmt.Fprintf(w, `{"Id":%q}`, r.FormValue("name"))
	case action == "start" && e.failAt == "start" && strings.HasSuffix(name, "-2"):
		e.crashed = true
		http.Error(w, `{"message":"OCI runtime create failed"}`, http.StatusInternalServerError)
	case name == "looping" && e.crashed:
		fmt.Fprint(w, `{"State":{"Running":true,"Restarting":true}}`)
	case action == "stop" && r.FormValue("t") != "": // without a timeout, Podman 4.3 would kill the helper
		delete(e.helpers, name)
		_ = e.streams[name].Close()
	case action != "json":
		fmt.Fprint(w, "{}")
	case container == "":
		http.NotFound(w, r)
	default:
		fmt.Fprintf(w, `{"Id":%q,"Name":"/%[1]s",%s}`, name, container)
	}
}

func (e *fakeEngine) attach(w http.ResponseWriter, name string) {
	conn, in, _ := http.NewResponseController(w).Hijack()
	defer conn.Close()
	e.mu.Lock()
	e.streams[name] = conn
	e.mu.Unlock()
	fmt.Fprint(conn, "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
	var o order
	for input := json.NewDecoder(in); input.Decode(&o) == nil; {
		reply := "[]\n"
		e.mu.Lock()
		if o.Step == e.failAt && strings.HasSuffix(name, "-2") {
			reply = "no nftables\n"
		} else if o.Step == stepPrepareOutbound { // as from a helper of another version
			reply = fmt.Sprintf("heartbeat: unknown step %q: use an image of the same heartbeat version\n", o.Step)
		} else if o.Step == stepSweep {
			e.swept++
		} else if o.Step == stepApply {
			e.applied++
			e.peers = o.Peers
			reply = e.report + reply
		}
		e.mu.Unlock()
		_, _ = conn.Write(append(binary.BigEndian.AppendUint64(nil, uint64(len(reply))), reply...))
	}
}

func (e *fakeEngine) connect(t *testing.T) *Host {
	dir, err := os.MkdirTemp("", "docker") // t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	ln, err := net.Listen("unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	e.helpers, e.streams = map[string]bool{}, map[string]net.Conn{}
	go http.Serve(ln, e)
	t.Setenv("DOCKER_HOST", "unix://"+ln.Addr().String())
	host, err := Connect(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return host
}

// The fake engine reports the exit code 0 for every helper, as Podman 4.3 does even for one that it has killed.
func TestHealTrustsOnlyAFinalReport(t *testing.T) {
	for _, c := range []struct {
		report, want string
		swept        int
	}{
		{`{"packets":7,"final":true}`, `"packets":7}`, 0},
		{`{"packets":0,"final":true}`, `"packets":0}`, 0},
		{`{"packets":7}`, `"packets":7,"at_least":true}`, 2},
		{`{"packets":0}`, `"packets":null}`, 2},
		{`{"dropped":3}`, `"packets":null}`, 0}, // from the helper of 0.11.0
	} {
		e := &fakeEngine{report: c.report + "\n"}
		host := e.connect(t)
		r := Request{Groups: [][]string{{"a"}, {"b"}}, Effect: kernelfault.Effect{Cut: true}, TTL: time.Minute, OneWay: true}
		p, err := host.Apply(t.Context(), r, "image")
		if err == nil {
			err = host.Heal(t.Context(), p)
		}
		if err != nil {
			t.Fatal(err)
		}
		e.mu.Lock()
		if got, _ := json.Marshal(p.Counts); string(got) != `[{"group":["b"],`+c.want+"]" || e.swept != c.swept || len(e.helpers) > 0 {
			t.Errorf("%+v: %s, with %d sweeps and the helpers %v", c, got, e.swept, e.helpers)
		}
		e.mu.Unlock()
	}
}

func TestApplyIsAllOrNothing(t *testing.T) {
	for _, c := range []struct {
		other, failAt, want string
		applied, left       int
	}{
		{"b", "", "<nil>", 2, 2},
		{"b", stepPrepare, "no fault was applied: b: the helper failed: no nftables", 0, 0},
		{"b", stepApply, "rolled back: b: the helper failed: no nftables", 1, 0},
		{"looping", "start", "looping: the container exited before it got its rules: see `docker logs`", 0, 0},
		{HostName, "", "the image image does not support this fault", 0, 0},
		{"onhost", "", "uses the host's network", 0, 0},
		{"guest", "", "uses the host's network", 0, 0},
		{"stopped", "", "is not running", 0, 0},
		{"offline", "", "not connected to a network", 0, 0},
		{"db", "", `no Compose service or container "db"`, 0, 0},
		{"web", "", "(blog, shop): choose one with --project", 0, 0},
		{"a", "", "in two groups", 0, 0},
		{"", "", "one or more groups", 0, 0},
	} {
		e := &fakeEngine{failAt: c.failAt}
		host := e.connect(t)
		r := Request{Groups: [][]string{{"a"}, {c.other}}, Effect: kernelfault.Effect{Cut: true}, TTL: time.Minute}
		_, err := host.Apply(t.Context(), r, "image")
		e.mu.Lock()
		if !strings.Contains(fmt.Sprint(err), c.want) || e.applied != c.applied || len(e.helpers) != c.left {
			t.Errorf("%+v: %v, with %d sides applied and %d helpers left", c, err, e.applied, len(e.helpers))
		}
		e.mu.Unlock()
	}
}
