package rig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Scratch is a tmpfs that only the sandbox sees. Its path is short because it holds Unix sockets.
const Scratch = "/run"

// RunSandbox runs this program again in new PID, mount and network namespaces, with a further environment variable, and
// returns its exit code. Nothing in them has a global name, so runs cannot collide. However the caller ends, even by
// SIGKILL, the kernel then kills every process inside and releases the mounts, loop devices and interfaces.
//
// When ctx ends, the program gets SIGTERM and ten seconds to exit.
func RunSandbox(ctx context.Context, variable string, args ...string) (code int, err error) {
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	runtime.LockOSThread() // Pdeathsig is tied to the starting thread
	// The shell is process 1 and reaps orphans. It has no handler for SIGTERM, so the kernel does not deliver that.
	cmd := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", `"$@"; exit $?`, "sh", self}, args...)...)
	cmd.Env = append(os.Environ(), variable)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Cancel = func() error { return unix.Kill(-cmd.Process.Pid, unix.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWIPC,
		Unshareflags: unix.CLONE_NEWNS, // unlike Cloneflags, this also makes all mounts private
		Pdeathsig:    syscall.SIGKILL,
		Setsid:       true,
	}
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("cannot create namespaces (run as root): %w", err)
	}
	err = cmd.Wait()
	if code = cmd.ProcessState.ExitCode(); ctx.Err() != nil || code < 0 || code > 125 { // the shell's codes for signals
		return code, cmp.Or(context.Cause(ctx), err)
	}
	return code, nil
}

// EnterSandbox is the first call of the program that RunSandbox has started. It mounts /proc and Scratch.
func EnterSandbox() error {
	// Until it is replaced, /proc shows the process IDs of the outer namespace.
	if outer, _ := os.Readlink("/proc/self"); os.Getppid() != 1 || outer == fmt.Sprint(os.Getpid()) {
		return errors.New("this process is not in a sandbox of its own")
	}
	return errors.Join(
		os.NewSyscallError("mount /proc", unix.Mount("proc", "/proc", "proc", 0, "")),
		os.NewSyscallError("mount "+Scratch, unix.Mount("tmpfs", Scratch, "tmpfs", 0, "mode=755")),
	)
}
