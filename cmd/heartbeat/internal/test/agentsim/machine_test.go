//go:build linux && (amd64 || arm64)

package agentsim

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"heartbeat/cmd/heartbeat/internal/agent"
	"heartbeat/cmd/heartbeat/internal/base/machine"
	"heartbeat/cmd/heartbeat/internal/cli"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
)

// apiAddress is not the default, at which a command would look for the real machine's system agent.
const apiAddress = "127.0.0.1:7981"

// installation is a host as an operator has set it up. Its agent chooses its name, its directory and its key by itself.
type installation struct {
	hostname, machineID string
	user                string
	first, args         commandLine // of the agent's first and latest start

	resolved *config.Settings // of the latest start
	exit     error            // why that agent has stopped by itself
	warning  string           // the latest in its log
	api      *loopback
	clients  []net.Conn // the agent's ends
	intent
	hook hook
}

// commandLine has the flags of `heartbeat agent`.
type commandLine struct{ join, invite, name, dataDir string }

// root is the host's disk. The path is absolute, but the same in every run, because its length can show in packets.
func (h *host) root() string { return fmt.Sprint("/proc/self/cwd/disk", h.index) }

func (h *host) home() string { return filepath.Join(h.root(), h.user) }

// ownerOf returns the user whose home has the directory.
func (h *host) ownerOf(dir string) string {
	user, _, _ := strings.Cut(strings.TrimPrefix(dir, h.root()+"/"), "/")
	return user
}

// files returns the files on the host's disk whose names match.
func (h *host) files(matches func(path string) bool) (paths []string) {
	_ = filepath.WalkDir(h.root(), func(path string, entry fs.DirEntry, err error) error { // it may be empty
		if err == nil && entry.Type().IsRegular() && matches(path) {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

func (h *host) lockedFiles() []string {
	return h.files(func(path string) bool {
		return filepath.Ext(path) == ".db" || filepath.Ext(path) == ".lock" || strings.Contains(path, "/running/")
	})
}

// discard keeps the directory's inode in use. An agent recognizes a copy by it, and its reuse would not replay.
func discard(dir string) {
	if _, err := os.Stat(dir); err == nil {
		must(0, os.Rename(dir, filepath.Join(must(os.MkdirTemp(".", "discarded")), "dir")))
	}
}

// copyFiles is cp -a. It replaces the files of a directory that exists.
func copyFiles(from, to string) {
	must(0, os.MkdirAll(to, 0o700))
	for _, entry := range must(os.ReadDir(to)) {
		if !entry.IsDir() {
			must(0, os.Remove(filepath.Join(to, entry.Name())))
		}
	}
	for _, entry := range must(os.ReadDir(from)) {
		source, target := filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())
		if entry.IsDir() {
			copyFiles(source, target)
		} else {
			must(0, os.WriteFile(target, must(os.ReadFile(source)), 0o600))
		}
	}
}

// simulateMachines makes package machine describe the host of the calling process.
func (o *operator) simulateMachines() {
	caller := func() *host { return o.owners[currentProcess()] }
	machine.Name = func() string { return caller().hostname }
	machine.ID = func() string { return caller().machineID }
	machine.Addrs = func() ([]net.Addr, error) {
		return []net.Addr{&net.IPNet{IP: caller().addr(0).Addr().AsSlice(), Mask: net.CIDRMask(16, 32)}}, nil
	}
	machine.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
		if address == apiAddress {
			return caller().dialAPI(ctx)
		}
		return caller().agent.endpoint.DialContext(ctx, address)
	}
}

func (h *host) dialAPI(ctx context.Context) (net.Conn, error) {
	if h.agent != nil && h.agent.node != nil {
		server, client := net.Pipe()
		h.clients = append(h.clients, server)
		select {
		case h.api.conns <- server:
			return client, nil
		case <-h.api.closed:
		case <-ctx.Done():
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
}

func (h *host) resetClients() {
	h.api.close()
	for _, c := range h.clients {
		_ = c.Close()
	}
	h.clients = nil
}

// newProcess returns the handle of a process on the host.
func (h *host) newProcess(resume *int64) any {
	handle := scheduler.NewProcess(resume, h.disk)
	h.w.operator.owners[handle] = h
	return handle
}

// runCommandLine is `heartbeat agent` with the host's flags, and with default settings.
func (h *host) runCommandLine(ctx context.Context, stop context.CancelCauseFunc) {
	w := h.w
	p := &process{host: h, stop: stop, met: make([]*process, len(w.hosts))}
	p.endpoint = w.net.Client(h.index, h.addr(0).Addr()) // until it has a key, the agent only dials
	p.handle = h.newProcess(&p.resume)
	h.agent, h.api, h.exit, h.warning = p, newLoopback(), nil, ""
	h.lastAlive = w.now()
	sources := config.Sources{Env: []string{"HOME=" + h.home()}, Invitation: h.args.invite, Saved: agent.Saved}
	pairs := []string{"api.address=", "services.dir=services", "log.format=json"}
	flags := []string{"cluster.seeds=" + h.args.join, "node.name=" + h.args.name, "data_dir=" + h.args.dataDir}
	for _, flag := range flags {
		if !strings.HasSuffix(flag, "=") {
			pairs = append(pairs, flag)
		}
	}
	for _, pair := range pairs {
		sources.Flags = append(sources.Flags, must(config.ParseSet(pair)))
	}
	last := h.resolved
	p.do(func() { h.resolved = must(config.Resolve(sources)) })
	if last != nil && h.ownerOf(last.DataDir) != h.ownerOf(h.resolved.DataDir) {
		h.discarded = true
	}
	if h.name != h.resolved.Gossip.Name { // as after `docker compose down`, it expects no stopped member back
		maps.DeleteFunc(h.knows(), func(other *host, _ bool) bool { return other.lastStop >= other.lastStart })
	}
	h.name = h.resolved.Gossip.Name
	h.names = append(h.names, h.name)
	h.resolved.Gossip.Clock = h.clock
	w.logf("== %s starts as %s at %v with %+v in %s", h, h.user, h.addr(gossipPort), h.args, h.resolved.DataDir)
	options := agent.Options{Settings: h.resolved, Version: "simulated", Stderr: h}
	options.Simulation = &agent.Simulation{
		API: h.api, Listen: p.listen,
		Started: func(node *gossip.Node, synchronized func() bool) { p.node, p.synchronized = node, synchronized },
	}
	go func() {
		scheduler.EnterProcess(p.handle)
		err := agent.Run(ctx, options)
		scheduler.EnterProcess(nil)
		w.logf("== %s has exited: %v", h, err)
		if !p.stopping {
			h.exit = err
		}
		h.kill()
	}()
	h.startHook()
}

// noteWarning takes a line of an agent's log.
func noteWarning(h *host, line []byte) {
	var entry struct{ Level, Message, Error string }
	if json.Unmarshal(line, &entry) == nil && entry.Level == "warn" {
		h.warning = entry.Message + ": " + entry.Error
	}
}

// command runs `heartbeat` on the host. The error has the exit code and the message.
func (h *host) command(args ...string) (stdout []byte, err error) {
	var out, messages bytes.Buffer
	defer scheduler.EnterProcess(scheduler.EnterProcess(h.newProcess(new(int64))))
	code := cli.Run(context.Background(), slices.Concat([]string{"heartbeat", "--address", apiAddress}, args), nil,
		&out, &messages)
	if code != 0 {
		err = fmt.Errorf("exit code %d: %s", code, strings.TrimSpace(messages.String()))
	}
	h.w.logf("== %s$ heartbeat %s: %v", h, strings.Join(args, " "), cmp.Or[any](err, "ok"))
	return out.Bytes(), err
}

// query returns the JSON output of a command, or nil.
func query[T any](h *host, args ...string) (result *T) {
	out, _ := h.command(append(args, "--format", "json")...) // a status that is not green exits with 1
	if json.Unmarshal(out, &result) != nil {
		return nil
	}
	return result
}

// gossipListener adds the stream hooks of gossip/transport to a socket. Other plans do without, because the hooks
// change the traffic, and so the course of a saved plan.
type gossipListener struct {
	socket
	streams  chan net.Conn
	accepted func(net.Conn) net.Conn
	tls      func(from netip.Addr) func(net.Conn) error
}

func (l *gossipListener) StreamCh() <-chan net.Conn                           { return l.streams }
func (l *gossipListener) SetAccepted(accepted func(net.Conn) net.Conn)        { l.accepted = accepted }
func (l *gossipListener) SetTLS(choose func(netip.Addr) func(net.Conn) error) { l.tls = choose }

func (p *process) listen(cfg *gossip.Config) {
	p.endpoint.Kill()
	p.endpoint = must(p.host.w.net.Listen(p.host.index, p.host.addr(gossipPort)))
	l := &gossipListener{socket: socket{p.endpoint, p}, streams: make(chan net.Conn)}
	go func() {
		for {
			select {
			case conn := <-l.Endpoint.StreamCh():
				go l.serve(conn)
			case <-l.Done():
				return
			}
		}
	}()
	cfg.Transport = l
}

// peeked is a stream whose first byte has been read ahead.
type peeked struct {
	net.Conn
	reader *bufio.Reader
}

func (c peeked) Read(b []byte) (int, error) { return c.reader.Read(b) }

func (l *gossipListener) serve(conn net.Conn) {
	const tlsHandshake, headTimeout = 22, 5 * time.Second
	stream := peeked{conn, bufio.NewReader(conn)}
	_ = conn.SetReadDeadline(time.Now().Add(headTimeout))
	switch first, err := stream.reader.Peek(1); {
	case err != nil || l.tls == nil:
	case first[0] != tlsHandshake:
		select {
		case l.streams <- l.accepted(stream):
			return
		case <-l.Done():
		}
	default:
		if handle := l.tls(conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr()); handle != nil {
			_ = handle(stream) // the newcomer reports it
		} else {
			_, _ = conn.Write([]byte("this is not a stream of memberlist"))
		}
		sleep(1) // a close with unread bytes resets the stream
	}
	_ = conn.Close()
}
