//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/gossip/httpapi"
	"heartbeat/scripts/internal/rig"
	"heartbeat/simulator/engine/live/netns"
	"heartbeat/simulator/inject/kernelfault"
)

// host is a network namespace, a disk, and the processes in that namespace.
type host struct {
	*rig.Host

	name     string
	addr     netip.Addr
	dir      string // for configuration and sockets; no fault touches it
	program  string // its own path to the binary, which gives it its own clock
	disk     *disk
	api      *httpapi.Client
	settings []string // KEY=VALUE, for the agent
	spared   bool     // no fault terminates its agent

	lan     *netns.LAN
	index   int
	logs    string
	packets *kernelfault.Table
	syncs   syncGate

	mu    sync.Mutex
	units map[string]*unit
	// These count faults, because two can overlap on one host.
	halted, unplugged, troubled int

	impairedFrom map[*host]int // counts the faults on the links to this host
	gone         atomic.Bool   // it never returns
}

func (h *host) String() string { return h.name }

func (h *host) keyring() string { return filepath.Join(h.dir, "keyring.json") }

func (h *host) writeConfig(name, text string) (path string) {
	path = filepath.Join(h.dir, name)
	must(os.MkdirAll(filepath.Dir(path), 0o755))
	must(os.WriteFile(path, []byte(text), 0o644))
	return path
}

// sharedProgram is the copy of the binary that each host's program is a hard link to, until its clock is set.
const sharedProgram = scratch + "/heartbeat"

func newHost(lan *netns.LAN, index int, logs string) *host {
	name := fmt.Sprintf("n%d", index+1)
	h := &host{
		name: name, addr: lan.Address(index), dir: filepath.Join(scratch, name),
		lan: lan, index: index, logs: logs, units: map[string]*unit{},
		program: filepath.Join(scratch, name, "heartbeat"), impairedFrom: map[*host]int{},
	}
	h.disk = &disk{dir: filepath.Join(h.dir, "disk")}
	must(os.MkdirAll(h.disk.dir, 0o755))
	must(os.Link(sharedProgram, h.program))
	must(h.disk.format())
	var err error
	h.api, err = httpapi.NewClient(httpapi.ClientConfig{Address: "unix:" + h.dir + "/api.sock", Timeout: 3 * time.Second})
	must(err)
	h.packets, err = kernelfault.Open(kernelfault.Config{Namespace: lan.Namespace(index)})
	must(err)
	h.Host, err = rig.NewHost(lan.Namespace(index))
	must(err)
	must(h.Do(h.syncs.install))
	go h.supervise()
	return h
}

// start starts a process on the host. The caller holds h.mu.
func (h *host) start(cmd *exec.Cmd) {
	cmd.Dir = h.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + h.dir, "HEARTBEAT_ADDRESS=" + h.api.Address()}
	must(h.Start(cmd))
}

// run runs a command for up to two minutes, and returns its output and exit code. As with ssh, the code is 255 if the
// host is down or the command was killed.
func (h *host) run(args ...string) (output string, code uint8) {
	return h.runFor(2*time.Minute, args...)
}

func (h *host) runFor(limit time.Duration, args ...string) (output string, code uint8) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &out, time.Second
	h.mu.Lock()
	if h.halted > 0 {
		h.mu.Unlock()
		return "the host is down", 255
	}
	h.start(cmd)
	h.mu.Unlock()
	_ = cmd.Wait() // the exit code says it all
	return strings.TrimSpace(out.String()), uint8(cmd.ProcessState.ExitCode())
}

// adjust changes one of the counters that h.mu guards and returns its new value.
func (h *host) adjust(counter *int, by int) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	*counter += by
	return *counter
}

// trouble marks the host as unhealthy, for a fault that leaves no other trace on it, until undo has been called.
func (h *host) trouble(undo func()) (heal func()) {
	h.adjust(&h.troubled, 1)
	return func() {
		undo()
		h.adjust(&h.troubled, -1)
	}
}

// condition reports whether no fault is in effect on the host itself, and whether it has no power.
func (h *host) condition() (healthy, down bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	faults := h.halted + h.unplugged + h.troubled
	for _, u := range h.units {
		faults += u.held
	}
	return faults == 0, h.halted > 0 && h.unplugged > 0
}

func (h *host) unplug() (plugIn func()) {
	set := func(by int) { must(h.lan.SetCarrier(h.index, h.adjust(&h.unplugged, by) == 0)) }
	set(1)
	return func() { set(-1) }
}

func (h *host) freeze() (thaw func()) {
	h.adjust(&h.halted, 1)
	h.Signal(unix.SIGSTOP, nil)
	return func() {
		record(event{Kind: kindThaw, Host: h.name})
		h.Signal(unix.SIGCONT, nil)
		h.adjust(&h.halted, -1)
	}
}

// kill kills all processes of the hosts. It stops them first, so that none can react to the death of another.
func kill(hosts ...*host) (boot func()) {
	for _, h := range hosts {
		h.mu.Lock()
		h.halted++
		for _, u := range h.units {
			u.signaled = true
		}
		h.mu.Unlock()
		h.Signal(unix.SIGSTOP, nil)
		record(event{Kind: kindKilled, Host: h.name})
	}
	for _, h := range hosts {
		h.Signal(unix.SIGKILL, nil)
	}
	for _, h := range hosts {
		must(h.Kill(nil))
	}
	return func() {
		for _, h := range hosts {
			h.mu.Lock()
			h.halted--
			for _, u := range h.units {
				u.due = 0
			}
			h.mu.Unlock()
		}
	}
}

// powerOff silences the hosts at the same moment and discards their unsynced writes.
func powerOff(hosts ...*host) (powerOn func()) {
	var undo []func()
	for _, h := range hosts {
		undo = append(undo, h.unplug()) // first, or the kernel would close connections gracefully
	}
	undo = append(undo, kill(hosts...))
	for _, h := range hosts {
		must(h.disk.losePower())
		must(h.lan.ResetAddresses(h.index))
	}
	return all(undo)
}

// stopLimit is systemd's default TimeoutStopSec.
const stopLimit = 90 * time.Second

// shutDown stops the host as systemd does: the units that depend on the agent, then the agent, and then the disk.
func (h *host) shutDown() (powerOn func()) {
	h.mu.Lock()
	names := slices.DeleteFunc(slices.Collect(maps.Keys(h.units)), func(name string) bool {
		return name == agentUnit || name == balancerUnit
	})
	last := []string{agentUnit}
	if h.units[balancerUnit] != nil { // a reload by the task runner would cancel its exit; systemd refuses such a reload
		last = append(last, balancerUnit)
	}
	h.mu.Unlock()
	var restarts []func()
	for _, stage := range [][]string{names, last} {
		for _, name := range stage {
			if name == agentUnit {
				record(event{Kind: kindStopping, Host: h.name})
			}
			restarts = append(restarts, h.stop(name, unix.SIGTERM))
		}
		for _, name := range stage {
			if !poll(stopLimit, func() bool { return !h.runs(name) }) {
				record(event{Kind: kindStuck, Host: h.name, Key: name})
			}
		}
	}
	must(h.disk.sync())
	return all(append(restarts, powerOff(h)))
}

func all(steps []func()) func() {
	return func() {
		for _, step := range steps {
			step()
		}
	}
}
