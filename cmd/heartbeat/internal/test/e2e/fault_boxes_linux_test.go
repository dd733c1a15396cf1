package e2e

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netns"

	"heartbeat/simulator/inject/kernelfault"
	"heartbeat/simulator/testtier"
)

// boxImage imports an image with busybox and a heartbeat binary, for both the containers and their helpers. env can
// select an engine.
func boxImage(t *testing.T, name, binary string, env ...string) string {
	p, image := &project{t: t, root: t.TempDir(), env: env}, fmt.Sprint("heartbeat-", name, "-", os.Getpid())
	_, err := p.run(time.Minute, "docker", "info")
	need(t, err == nil, "a Docker engine that this user may use")
	need(t, os.Getuid() == 0, "root")
	p.must(2*time.Minute, "sh", "-c", `cp "$0" . && cp "$1" heartbeat &&
		tar -ch . $(ldd "$0" | grep -o '/[^ ]*') | docker import - "$2"`, testtier.NeedProgram(t, "busybox"), binary, image)
	t.Cleanup(func() { p.must(time.Minute, "docker", "rmi", image) })
	return image
}

// boxes is a Compose project of idle containers. The test opens sockets in their network namespaces, so it sees each
// packet. When the test ends, no helper and no rule may be left.
type boxes struct {
	project
	image string
	proc  string // where the engine's processes are
}

func newBoxes(t *testing.T, image, name string) *boxes {
	b := &boxes{project{t: t, name: image + "-" + name, root: t.TempDir()}, image, "/proc"}
	b.env = []string{"COMPOSE_PROJECT_NAME=" + b.name}
	t.Cleanup(func() {
		label := "label=com.docker.compose.project=" + b.name
		for id := range strings.FieldsSeq(b.docker("ps", "-q", "--filter", label, "--filter", "status=running")) {
			if ns, err := b.namespace(id); err == nil {
				if tables, err := kernelfault.List(int(ns)); err != nil || len(tables) > 0 {
					t.Errorf("rules outlive their fault: %+v, %v", tables, err)
				}
				_ = ns.Close()
			}
		}
		if helpers := b.helpers(); len(helpers) > 0 {
			t.Errorf("helpers outlive their fault: %v", helpers)
			b.docker(append([]string{"rm", "--force"}, helpers...)...)
		}
		if all := strings.Fields(b.docker("ps", "-aq", "--filter", label)); len(all) > 0 {
			b.docker(append([]string{"rm", "--force"}, all...)...)
		}
		for network := range strings.FieldsSeq(b.docker("network", "ls", "-q", "--filter", label)) {
			b.docker("network", "rm", network)
		}
	})
	return b
}

func (b *boxes) docker(args ...string) string {
	b.t.Helper()
	return strings.TrimSpace(b.must(time.Minute, append([]string{"docker"}, args...)...))
}

func (b *boxes) helpers() (ids []string) {
	list := b.docker("ps", "-a", "--filter", "label=heartbeat.partition", "--format", `{{.ID}} {{.Label "heartbeat.partition"}}`)
	for line := range strings.Lines(list) {
		if strings.Contains(line, `"project":"`+b.name+`"`) {
			ids = append(ids, strings.Fields(line)[0])
		}
	}
	return ids
}

func (b *boxes) network(suffix string) string {
	b.docker("network", "create", "--label=com.docker.compose.project="+b.name, b.name+suffix)
	return b.name + suffix
}

// create makes the container of a service, as Compose would but in a fraction of its time, and returns its name.
func (b *boxes) create(service, network, script string, flags ...string) string {
	const label = "--label=com.docker.compose."
	name := b.name + "-" + service
	args := append([]string{"create", "--pull=never", "--name", name, "--network", network, "--stop-signal=KILL",
		label + "project=" + b.name, label + "service=" + service, label + "oneoff=False"}, flags...)
	b.docker(append(args, b.image, "/busybox", "sh", "-c", script)...)
	return name
}

const idle = "exec /busybox sleep 1h"

func (b *boxes) start(service, network string) string {
	return b.docker("start", b.create(service, network, idle))
}

func (b *boxes) namespace(container string) (netns.NsHandle, error) {
	return netns.GetFromPath(b.namespacePath(container))
}

func (b *boxes) namespacePath(container string) string {
	return b.proc + "/" + b.docker("inspect", "-f", "{{.State.Pid}}", container) + "/ns/net"
}

func (b *boxes) engineSocket() string {
	socket, isLocal := strings.CutPrefix(b.docker("context", "inspect", "-f", "{{.Endpoints.docker.Host}}"), "unix://")
	need(b.t, isLocal, "a Docker engine at a Unix socket")
	return socket
}

// inside calls f in a container's network namespace. Sockets that f opens stay there.
func (b *boxes) inside(container string, f func() error) {
	b.t.Helper()
	ns, err := b.namespace(container)
	if err != nil {
		b.t.Fatal(err)
	}
	inNetwork(b.t, ns, f)
}

// inNetwork calls f in a network namespace, and closes its handle.
func inNetwork(t *testing.T, ns netns.NsHandle, f func() error) {
	t.Helper()
	defer ns.Close()
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlocked, so the thread ends with this goroutine
		if err := netns.Set(ns); err != nil {
			result <- err
			return
		}
		result <- f()
	}()
	if err := <-result; err != nil {
		t.Fatal(err)
	}
}

// socket is a UDP socket in a container.
type socket struct {
	*net.UDPConn
	t *testing.T
}

func (b *boxes) address(container, network string) netip.Addr {
	format := fmt.Sprintf("{{(index .NetworkSettings.Networks %q).IPAddress}}", network)
	return netip.MustParseAddr(b.docker("inspect", "-f", format, container))
}

func (b *boxes) socket(container, network string, port uint16) socket {
	b.t.Helper()
	s, address := socket{t: b.t}, netip.AddrPortFrom(b.address(container, network), port)
	b.inside(container, func() (err error) {
		s.UDPConn, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(address))
		return err
	})
	b.t.Cleanup(func() { _ = s.Close() })
	return s
}

func (s socket) send(to socket, n int) {
	s.t.Helper()
	for range n {
		if _, err := s.WriteTo([]byte("x"), to.LocalAddr()); err != nil {
			s.t.Fatal(err)
		}
	}
}

// receive waits for the expected number of packets, however busy the machine is, and then counts any further ones.
func (s socket) receive(expected int) (n int) {
	for ; ; n++ {
		timeout := 150 * time.Millisecond
		if n < expected {
			timeout = 10 * time.Second
		}
		_ = s.SetReadDeadline(time.Now().Add(timeout))
		if _, err := s.Read(make([]byte, 16)); err != nil {
			return n
		}
	}
}

// delivers checks how many of five packets arrive.
func (s socket) delivers(to socket, want int) {
	s.t.Helper()
	s.send(to, 5)
	if got := to.receive(want); got != want {
		s.t.Errorf("%d of 5 packets from %v arrive at %v, want %d", got, s.LocalAddr(), to.LocalAddr(), want)
	}
}

// exchanges is delivers in both directions.
func (s socket) exchanges(with socket, want int) {
	s.t.Helper()
	s.delivers(with, want)
	with.delivers(s, want)
}

// activeFault is a waiting `heartbeat fault partition`.
type activeFault struct {
	t       *testing.T
	process *os.Process
	out     *syncBuffer
	wait    func() error
}

func (b *boxes) partitionCommand(args string) []string {
	return append([]string{program, "fault", "partition", "--image", b.image}, strings.Fields(args)...)
}

// partition returns when the fault is active.
func (b *boxes) partition(args string) activeFault {
	b.t.Helper()
	f := activeFault{t: b.t}
	f.process, f.out, f.wait = b.background(b.partitionCommand(args)...)
	if awaitMatch(b.t, f.out, "active (until|while)|heartbeat: ") == "heartbeat: " {
		b.t.Fatal(f.wait(), f.out.String())
	}
	return f
}

// heal interrupts the command, and returns its output.
func (f activeFault) heal() string {
	f.t.Helper()
	_ = f.process.Signal(os.Interrupt)
	if err := f.wait(); err != nil {
		f.t.Fatal(err, f.out.String())
	}
	return f.out.String()
}

func (b *boxes) refuses(args string, want ...string) {
	b.t.Helper()
	_, err := b.run(time.Minute, b.partitionCommand(args)...)
	if exitCode(err) != 2 {
		b.t.Fatalf("%s: want exit code 2: %v", args, err)
	}
	wantIn(b.t, err.Error(), want...)
}
