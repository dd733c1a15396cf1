package rig

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Host is a network namespace and the processes in it. It is for use inside a sandbox, where /proc shows nothing else.
type Host struct {
	inode  uint64
	thread chan func()
}

// NewHost returns the host of a namespace, given as a file descriptor.
func NewHost(namespace int) (*Host, error) {
	var stat unix.Stat_t
	if err := unix.Fstat(namespace, &stat); err != nil {
		return nil, os.NewSyscallError("stat a network namespace", err)
	}
	h := &Host{inode: stat.Ino, thread: make(chan func())}
	go func() {
		runtime.LockOSThread() // for good: the thread is no longer fit for other goroutines
		for f := range h.thread {
			f()
		}
	}()
	return h, h.Do(func() error { return os.NewSyscallError("setns", unix.Setns(namespace, unix.CLONE_NEWNET)) })
}

// Do runs f on the host's thread. Sockets that it opens stay on the host, and the host's processes inherit what it
// changes about the thread, such as a seccomp filter.
func (h *Host) Do(f func() error) error {
	done := make(chan error)
	h.thread <- func() { done <- f() }
	return <-done
}

// Start starts a process on the host.
func (h *Host) Start(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // or all hosts would share one session's CPU time (autogroup)
	return h.Do(cmd.Start)
}

// Processes returns the IDs of the host's processes, without zombies.
func (h *Host) Processes() (pids []int) {
	entries, _ := os.ReadDir("/proc") // EnterSandbox has mounted it
	for _, e := range entries {
		var stat unix.Stat_t
		pid, err := strconv.Atoi(e.Name())
		if err == nil && pid != os.Getpid() && unix.Stat("/proc/"+e.Name()+"/ns/net", &stat) == nil && stat.Ino == h.inode {
			pids = append(pids, pid)
		}
	}
	return pids
}

// Signal signals the host's processes that match, or all for nil, and returns their number.
func (h *Host) Signal(sig syscall.Signal, match func(pid int) bool) (n int) {
	for _, pid := range h.Processes() {
		if (match == nil || match(pid)) && unix.Kill(pid, sig) == nil {
			n++
		}
	}
	return n
}

// Kill kills those processes, and any that they start meanwhile, and waits until they are gone.
func (h *Host) Kill(match func(pid int) bool) error {
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		late := time.Now().After(end)
		switch n := h.Signal(unix.SIGKILL, match); {
		case n == 0:
			return nil
		case late:
			return fmt.Errorf("%d processes survive SIGKILL", n)
		}
	}
}
