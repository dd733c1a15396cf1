//go:build linux

package main

import (
	"bytes"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"
)

// unit is a service with systemd's Restart=always. Its host's mutex guards it.
type unit struct {
	args         []string
	restartAfter time.Duration
	log          *os.File

	process  *os.Process   // nil while it is not running
	due      time.Duration // the earliest time of the next start
	held     int           // faults that keep it from restarting
	signaled bool          // the harness has terminated this process
}

// install enables and starts a unit. Its output goes to HOST-NAME.log in the report.
func (h *host) install(name string, restartAfter time.Duration, args ...string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.units[name] = &unit{args: args, restartAfter: restartAfter, log: appendTo(h.logs, h.name+"-"+name+".log")}
}

// supervise starts the units that are due, in random order.
func (h *host) supervise() {
	for range time.Tick(100 * time.Millisecond) {
		h.mu.Lock()
		for name, u := range h.units {
			if h.halted == 0 && u.held == 0 && u.process == nil && now() >= u.due {
				h.startUnit(name, u)
			}
		}
		h.mu.Unlock()
	}
}

func (h *host) startUnit(name string, u *unit) {
	cmd := exec.Command(u.args[0], u.args[1:]...)
	cmd.Stdout, cmd.Stderr = u.log, u.log
	h.start(cmd)
	if name == agentUnit {
		favor(cmd.Process.Pid)
	}
	u.process, u.signaled = cmd.Process, false
	go func() {
		_ = cmd.Wait() // recorded below
		h.mu.Lock()
		defer h.mu.Unlock()
		if !u.signaled {
			record(event{Kind: kindExit, Host: h.name, Key: name, Text: cmd.ProcessState.String() + ": " + u.lastLine()})
		}
		u.process, u.due = nil, now()+u.restartAfter
	}()
}

func (u *unit) lastLine() string {
	log, err := os.ReadFile(u.log.Name())
	must(err)
	log = bytes.TrimSpace(log)
	return string(log[bytes.LastIndexByte(log, '\n')+1:])
}

// signal signals a unit's main process, if it is running.
func (h *host) signal(name string, sig syscall.Signal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if u := h.units[name]; u.process != nil {
		u.signaled = u.signaled || sig == syscall.SIGKILL || sig == syscall.SIGTERM
		_ = u.process.Signal(sig) // it may just have exited
		if name == agentUnit && sig == syscall.SIGKILL {
			record(event{Kind: kindKilled, Host: h.name})
		}
	}
}

// stop terminates a unit's main process and keeps the unit down.
func (h *host) stop(name string, sig syscall.Signal) (restart func()) {
	h.mu.Lock()
	u := h.units[name]
	u.held++
	h.mu.Unlock()
	h.signal(name, sig)
	return func() { h.adjust(&u.held, -1) }
}

func (h *host) pause(name string) (resume func()) {
	h.signal(name, syscall.SIGSTOP)
	return h.trouble(func() { h.signal(name, syscall.SIGCONT) })
}

func (h *host) runs(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.units[name].process != nil
}

func (h *host) heldDown(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.units[name].held > 0
}

// pauseProcesses pauses the host's processes that match now.
func (h *host) pauseProcesses(match func(pid int) bool) (resume func()) {
	pids := slices.DeleteFunc(h.Processes(), func(pid int) bool { return !match(pid) })
	chosen := func(pid int) bool { return slices.Contains(pids, pid) }
	h.Signal(syscall.SIGSTOP, chosen)
	return func() { h.Signal(syscall.SIGCONT, chosen) }
}
