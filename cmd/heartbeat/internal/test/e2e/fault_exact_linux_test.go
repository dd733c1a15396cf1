//go:build system

package e2e

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/simulator/testtier"
)

// TestPartitionIsExact compares what `heartbeat fault partition` prints with what packets meet.
func TestPartitionIsExact(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	image := boxImage(t, "box", program)
	for name, test := range map[string]func(*testing.T, *boxes){
		"states": testContainerStates, "project": testProjectChoice, "delay": testDelayAndItsLimit,
		"ports": testPorts, "restarts": testSurvivingRestarts, "tcp": testEngineOverTCP,
		"counts": testCounts, "vip": testVirtualIP, "missed": testMissedFault, "twins": testProjectsOfOneFile,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newBoxes(t, image, name))
		})
	}
}

func testContainerStates(t *testing.T, b *boxes) {
	front, back := b.network("-front"), b.network("-back")
	db, paused := b.start("db", front), b.start("paused", front)
	b.docker("network", "connect", back, db)
	b.docker("network", "connect", back, paused)
	b.start("offline", "none")
	sidecar := b.start("sidecar", "container:"+db)
	created := b.create("created", front, "true")
	dbFront, dbBack := b.socket(db, front, 0), b.socket(db, back, 0)
	pausedFront, pausedBack := b.socket(paused, front, 0), b.socket(paused, back, 0)
	b.docker("pause", paused)
	b.refuses("db created --for 5m", "is not running")
	b.refuses("db offline --for 5m", "not connected to a network")

	fault := b.partition("db --for 5m")
	pausedFront.exchanges(dbFront, 0)
	b.docker("unpause", paused)
	pausedFront.exchanges(dbFront, 0)
	pausedBack.exchanges(dbBack, 0)

	t.Log("a container that comes and goes between two polls is reported")
	_ = fault.process.Signal(syscall.SIGSTOP)
	b.docker("start", "--attach", created)
	_ = fault.process.Signal(syscall.SIGCONT)
	wantIn(t, fault.heal(), ": db | paused: cut,", sidecar+" is on the side of db", created+" is not cut off if it starts",
		created+" is not cut off: it")
	pausedFront.exchanges(dbFront, 5)

	t.Log("so is a restart, even if the container has stopped again")
	fault = b.partition("db paused --for 5m")
	_ = fault.process.Signal(syscall.SIGSTOP)
	b.docker("restart", paused)
	dbFront.delivers(b.socket(paused, front, 0), 5)
	b.docker("stop", paused)
	_ = fault.process.Signal(syscall.SIGCONT)
	if err := fault.wait(); exitCode(err) != 1 {
		t.Errorf("after a restart: %v", err)
	}
	wantIn(t, fault.out.String(), paused+" restarted and lost its rules", "--survive-restarts")
}

func testProjectChoice(t *testing.T, mine *boxes) {
	compose, other := installedCompose(t), newBoxes(t, mine.image, "other")
	db, app := fmt.Sprint("db", os.Getpid()), fmt.Sprint("app", os.Getpid()) // only these two projects have them
	var sockets [2][2]socket
	for i, b := range []*boxes{mine, other} {
		b.compose, b.env = compose, []string{"COMPOSE_PROJECT_NAME="}
		name := map[*boxes]string{mine: b.name + "-db", other: db}[b]
		file := fmt.Sprintf("services:\n  %s: &box {image: %s, command: [/busybox, sleep, 1h], stop_signal: KILL}\n"+
			"  %s: {<<: *box, container_name: %s}\n", app, b.image, db, name)
		if err := os.WriteFile(filepath.Join(b.root, "docker-compose.yml"), []byte(file), 0o644); err != nil {
			t.Fatal(err)
		}
		b.must(2*time.Minute, b.with("up", "-d")...)
		sockets[i] = [2]socket{b.socket(name, b.name+"_default", 0), b.socket(b.container(app), b.name+"_default", 0)}
	}
	cuts := func(from *boxes, args string, want int) {
		t.Helper()
		fault := from.partition(args + " --for 5m")
		sockets[want][0].delivers(sockets[want][1], 0)
		if from == mine {
			sockets[1-want][0].delivers(sockets[1-want][1], 5)
		}
		fault.heal()
	}
	elsewhere, below := *mine, *mine
	elsewhere.root, below.root = t.TempDir(), filepath.Join(mine.root, "tests")
	if err := os.Mkdir(below.root, 0o755); err != nil {
		t.Fatal(err)
	}
	elsewhere.refuses(db+" --for 5m", "several Compose projects")
	cuts(mine, db, 0)

	t.Log("a CI runner cuts the project whose file it finds, unless its own project has the service too")
	runIn := func(b *boxes) (string, error) {
		runner := b.create("runner", "none", "/heartbeat fault partition "+db+" --for 5m --detach", "--rm",
			"-v", mine.engineSocket()+":/var/run/docker.sock", "-v", mine.root+":"+mine.root+":ro", "-w", mine.root)
		return b.run(time.Minute, "docker", "start", "--attach", runner)
	}
	_, err := runIn(other)
	wantIn(t, fmt.Sprint(err), "several Compose projects")
	out, err := runIn(newBoxes(t, mine.image, "ci"))
	if err != nil {
		t.Fatal(err)
	}
	wantIn(t, out, "in the Compose project "+mine.name)
	sockets[0][0].delivers(sockets[0][1], 0)
	sockets[1][0].delivers(sockets[1][1], 5)
	wantIn(t, mine.must(time.Minute, program, "fault", "clear", "--containers", "--project", mine.name),
		"dropped 0 packets to "+db+", and 5 to "+app)

	mine.docker("stop", mine.name+"-db", mine.container(app))
	mine.refuses(db+" --for 5m", "--project "+other.name)
	cuts(&elsewhere, db, 1)
	mine.docker("rm", mine.name+"-db", mine.container(app))
	below.refuses(db+" --for 5m", "--project "+other.name)
	below.refuses(app+" --for 5m", "no running project of "+filepath.Join(mine.root, "docker-compose.yml"))
	sockets[1][0].delivers(sockets[1][1], 5)
	cuts(&below, db+" --project "+other.name, 1)
	cuts(&below, other.container(app), 1)
}

// testProjectsOfOneFile has a development project and a test project that were started from the same Compose file.
func testProjectsOfOneFile(t *testing.T, test *boxes) {
	dev, db := newBoxes(t, test.image, "dev"), fmt.Sprint("twin", os.Getpid()) // only these two projects have it
	var sockets [2][2]socket
	for i, b := range []*boxes{test, dev} {
		network := b.network("")
		for k, service := range []string{db, "app"} {
			container := b.create(service, network, idle, "--label=com.docker.compose.project.working_dir="+test.root)
			sockets[i][k] = b.socket(b.docker("start", container), network, 0)
		}
	}
	for name, content := range map[string]string{
		"compose.yaml": "name: ${HB_STACK:?required}\nservices: {app: {}, " + db + ": {}}\n",
		".env":         "HB_STACK=" + dev.name + "\nURL=$HB_NOT_SET\n",
		".env.test":    "HB_STACK=" + test.name + "\n",
	} {
		if err := os.WriteFile(filepath.Join(test.root, name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	cutsTest := func(output string) {
		t.Helper()
		if !strings.Contains(output, "in the Compose project "+test.name) || strings.Contains(output, "HB_NOT_SET") {
			t.Errorf("the output is:\n%s", output)
		}
		sockets[0][0].delivers(sockets[0][1], 0)
		sockets[1][0].delivers(sockets[1][1], 5)
	}
	shell := *test
	shell.env = []string{"COMPOSE_PROJECT_NAME="}
	shell.refuses(db+" --for 5m", "several Compose projects", "--project")
	for _, variable := range []string{"COMPOSE_ENV_FILES=.env.test", "HB_STACK=" + test.name} {
		shell.env = []string{"COMPOSE_PROJECT_NAME=", variable}
		fault := shell.partition(db + " --for 5m")
		cutsTest(fault.out.String())
		fault.heal()
	}

	t.Log("a container of `compose run` cuts its own project, although it finds the other one's name")
	tests := test.create("tests", "none", "/heartbeat fault partition "+db+" --for 5m --detach", "--rm",
		"--label=com.docker.compose.oneoff=True",
		"-v", test.engineSocket()+":/var/run/docker.sock", "-v", test.root+":"+test.root+":ro", "-w", test.root)
	cutsTest(test.docker("start", "--attach", tests))
	test.must(time.Minute, program, "fault", "clear", "--containers")
}

func testDelayAndItsLimit(t *testing.T, b *boxes) {
	network := b.network("")
	a, c := b.socket(b.start("a", network), network, 0), b.socket(b.start("c", network), network, 0)
	raw, _ := c.SyscallConn()
	_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 64<<20) })

	const delay = 5 * time.Second // a busy machine must still send more than the queue holds in that time
	fault := b.partition("a c --for 5m --delay " + delay.String())
	wantIn(t, fault.out.String(), "delay 5s each way")
	began := time.Now()
	c.send(a, 1)
	back := make(chan time.Duration, 1)
	go func() { a.receive(1); back <- time.Since(began) }()
	const sent = 12000
	a.send(c, sent)
	arrived := c.receive(1)
	if there, back := time.Since(began), <-back; min(there, back) < delay {
		t.Errorf("the packets take %v and %v", there, back)
	}
	_, listing, listed := b.background(program, "fault", "list", "--containers")
	if err := listed(); err != nil {
		t.Error(err)
	}
	_, cleared, done := b.background(program, "fault", "clear", "--containers")
	if err := done(); err != nil {
		t.Error(err)
	}
	_ = fault.wait() // it fails, because it was cleared
	arrived += c.receive(0)
	if arrived == sent {
		t.Fatal("no packet was dropped, so the test must send faster")
	}
	for _, out := range []*syncBuffer{listing, cleared, fault.out} {
		wantIn(t, out.String(), fmt.Sprintf("dropped %d packets", sent-arrived))
	}
}

func testPorts(t *testing.T, b *boxes) {
	network := b.network("")
	a, c := b.start("a", network), b.start("c", network)
	gossip, client, server := b.socket(c, network, 7946), b.socket(a, network, 0), b.socket(c, network, 53)
	second := b.socket(a, network, 7947)
	address := b.address(c, network)
	for _, port := range []string{":7946", ":80"} {
		b.inside(c, func() error {
			ln, err := net.Listen("tcp", port)
			if err == nil {
				t.Cleanup(func() { _ = ln.Close() })
			}
			return err
		})
	}
	connects := func(port uint16, want bool) {
		t.Helper()
		timeout := map[bool]time.Duration{true: 10 * time.Second, false: 300 * time.Millisecond}[want]
		b.inside(a, func() error {
			conn, err := net.DialTimeout("tcp", netip.AddrPortFrom(address, port).String(), timeout)
			if (err == nil) != want {
				t.Errorf("want a connection to port %d: %v; got %v", port, want, err)
			}
			if err == nil {
				_ = conn.Close()
			}
			return nil
		})
	}

	fault := b.partition("a c --port 7946 --port 7947 --for 5m")
	client.exchanges(gossip, 0)
	second.exchanges(server, 0)
	client.exchanges(server, 5)
	connects(7946, false)
	connects(80, true)
	wantIn(t, b.must(time.Minute, program, "fault", "list", "--containers"), "cut (port 7946, port 7947)")
	fault.heal()

	fault = b.partition("a c --port 7946 --only udp --for 5m")
	client.exchanges(gossip, 0)
	connects(7946, true)
	fault.heal()
}

func testSurvivingRestarts(t *testing.T, b *boxes) {
	network := b.network("")
	app, db, other := b.start("app", network), b.start("db", network), b.start("other", network)
	dbSocket, otherSocket := b.socket(db, network, 0), b.socket(other, network, 0)
	restored := func(fault activeFault, container string, times int) {
		t.Helper()
		awaitMatch(t, fault.out, fmt.Sprintf(`(?s)(%s restarted, and packets could cross for up to [^\n]*its rules are back.*){%d}`, container, times))
	}

	t.Log("a container that is restarting joins the partition when it runs")
	// It fails until the test has put /go into it.
	looping := b.docker("start", b.create("looping", network, "[ -e /go ] || exit 1; "+idle, "--restart=always"))
	eventually(t, func() error { // before its seventh restart, Docker waits for 6.4 s
		if state := b.docker("inspect", "-f", "{{.State.Status}} {{ge .RestartCount 7}}", looping); state != "restarting true" {
			return errors.New(state)
		}
		return nil
	})
	fault := b.partition("db --survive-restarts --for 5m")
	wantIn(t, fault.out.String(), ": db | app,looping,other: cut")
	b.docker("cp", t.TempDir(), looping+":/go")
	restored(fault, looping, 1)
	b.socket(looping, network, 0).exchanges(dbSocket, 0)

	t.Log("the other sides keep their rules, and a new address is cut")
	old := b.address(app, network)
	b.docker("stop", app)
	otherSocket.exchanges(dbSocket, 0)
	heir := b.start("heir", network) // Docker assigns the lowest free address
	if b.address(heir, network) != old {
		t.Fatalf("%s has not taken the address %v", heir, old)
	}
	b.docker("start", app)
	restored(fault, app, 1)
	appSocket := b.socket(app, network, 0)
	appSocket.exchanges(dbSocket, 0)
	appSocket.exchanges(otherSocket, 5)
	b.socket(heir, network, 0).exchanges(dbSocket, 5)
	wantIn(t, b.must(time.Minute, program, "fault", "list", "--containers"), "active, but misses "+heir)
	// Each of three senders has lost five packets to db, and db five to each. Those to app were counted after its restart.
	wantIn(t, fault.heal(), "dropped 15 packets to db, and 15 to app,looping,other\n")

	t.Log("a count survives the restart of its container")
	fault = b.partition("db app --survive-restarts --for 5m")
	dbSocket.delivers(appSocket, 0)
	b.docker("restart", app)
	restored(fault, app, 1)
	appSocket = b.socket(app, network, 0)
	dbSocket.delivers(appSocket, 0)
	b.prints("and at least 5 to app", 0, program, "fault", "list", "--containers")
	wantIn(t, fault.heal(), "dropped 0 packets to db, and 10 to app\n")

	t.Log("the kernel ends restored rules at the original time, after the command and the helpers are killed")
	const ttl = 15 * time.Second
	fault = b.partition("db app --survive-restarts --for " + ttl.String())
	ends := time.Now().Add(ttl)
	b.docker("restart", app)
	restored(fault, app, 1)
	appSocket = b.socket(app, network, 0)
	_ = fault.process.Kill()
	b.docker(append([]string{"kill"}, b.helpers()...)...)
	appSocket.exchanges(dbSocket, 0)
	time.Sleep(time.Until(ends.Add(300 * time.Millisecond))) // the deadline is what is tested
	dbSocket.exchanges(appSocket, 5)
	for _, container := range []string{app, db} { // a killed helper leaves an empty table
		b.must(time.Minute, program, "fault", "clear", "--pid", b.docker("inspect", "-f", "{{.State.Pid}}", container))
	}
}

func testEngineOverTCP(t *testing.T, b *boxes) {
	network := b.network("")
	a, c := b.socket(b.start("a", network), network, 0), b.socket(b.start("c", network), network, 0)
	engine := b.engineSocket()
	certificates, serverTLS := engineCertificates(t)
	strangers, _ := engineCertificates(t)
	plain, secure := proxyEngine(t, engine, nil, time.Hour), proxyEngine(t, engine, serverTLS, time.Hour)
	with := func(env ...string) *boxes {
		remote := *b
		remote.env = append(env, b.env...)
		return &remote
	}

	fault := with(plain).partition("a c --for 5m")
	a.exchanges(c, 0)
	fault.heal()
	a.exchanges(c, 5)

	with(secure).refuses("a c --for 5m", "cannot reach Docker", "DOCKER_TLS_VERIFY")
	with(secure, "DOCKER_TLS_VERIFY=1", "DOCKER_CERT_PATH="+strangers).refuses("a c --for 5m", "certificate")
	fault = with(secure, "DOCKER_TLS_VERIFY=1", "DOCKER_CERT_PATH="+certificates).partition("a c -- sleep 300")
	a.exchanges(c, 0)
	_ = fault.process.Kill() // the end of its connections must end the helpers
	eventually(t, func() error {
		if helpers := b.helpers(); len(helpers) > 0 {
			return fmt.Errorf("the helpers %v are left", helpers)
		}
		return nil
	})
	a.exchanges(c, 5)
}

// proxyEngine forwards a port on loopback to the engine's socket, and returns its DOCKER_HOST. It closes an attached
// connection on which the client has sent nothing for idleTimeout.
func proxyEngine(t *testing.T, socket string, cfg *tls.Config, idleTimeout time.Duration) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if cfg != nil {
		ln = tls.NewListener(ln, cfg)
	}
	t.Cleanup(func() { _ = ln.Close() })
	forward := func(client net.Conn) {
		defer client.Close()
		engine, err := net.Dial("unix", socket)
		if err != nil {
			return
		}
		go func() {
			defer engine.Close()
			_, _ = io.Copy(engine, &idleReader{Conn: client, timeout: idleTimeout})
		}()
		_, _ = io.Copy(client, engine)
	}
	go func() {
		for client, err := ln.Accept(); err == nil; client, err = ln.Accept() {
			go forward(client)
		}
	}()
	return "DOCKER_HOST=tcp://" + ln.Addr().String()
}

// idleReader has a timeout from the first order that starts a fault, because a busy engine may take long before that.
type idleReader struct {
	net.Conn
	timeout time.Duration
	armed   bool
}

func (r *idleReader) Read(p []byte) (int, error) {
	if r.armed {
		_ = r.SetReadDeadline(time.Now().Add(r.timeout))
	}
	n, err := r.Conn.Read(p)
	r.armed = r.armed || strings.Contains(string(p[:n]), `"Step":"apply"`)
	return n, err
}

// engineCertificates returns a directory for DOCKER_CERT_PATH, and the settings of a server that requires it. One
// certificate serves as the CA's, the server's and the client's.
func engineCertificates(t *testing.T) (string, *tls.Config) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	der, certErr := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	dir, certificate := t.TempDir(), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	if err := errors.Join(certErr, keyErr,
		os.WriteFile(filepath.Join(dir, "ca.pem"), certificate, 0o600),
		os.WriteFile(filepath.Join(dir, "cert.pem"), certificate, 0o600),
		os.WriteFile(filepath.Join(dir, "key.pem"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	cfg := &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}},
		ClientAuth:   tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool(),
	}
	cfg.ClientCAs.AppendCertsFromPEM(certificate)
	return dir, cfg
}
