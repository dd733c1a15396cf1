//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// The program runs itself in two more roles: as the harness inside the sandbox, and as a workload's client on a host.
const (
	roleVariable = "CHAOS_ROLE"
	roleHarness  = "harness"
	roleClient   = "client"
)

// scratch is a tmpfs that only this run sees. Its path is short because it holds Unix sockets.
const scratch = "/run"

func self() string {
	path, err := os.Executable()
	must(err)
	return path
}

// runSandbox runs the harness in new PID, mount and network namespaces and returns its exit code. Nothing in them has
// a global name, so runs cannot collide. However this process ends, even by SIGKILL, the kernel then kills every
// process inside and releases the mounts, loop devices and interfaces.
func runSandbox(args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	runtime.LockOSThread() // Pdeathsig is tied to the starting thread
	// The shell is process 1 and reaps orphans.
	cmd := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", `"$@"; exit $?`, "sh", self()}, args...)...)
	cmd.Env = append(os.Environ(), roleVariable+"="+roleHarness)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWIPC,
		Unshareflags: unix.CLONE_NEWNS, // unlike Cloneflags, this also makes all mounts private
		Pdeathsig:    syscall.SIGKILL,
		Setsid:       true,
	}
	if err := cmd.Start(); err != nil {
		must(fmt.Errorf("cannot create namespaces (run as root): %w", err))
	}
	err := cmd.Wait()
	must(context.Cause(ctx))
	code := cmd.ProcessState.ExitCode()
	if code < 0 || code > exitNoVerdict {
		must(err)
	}
	return code
}

func enterSandbox() {
	// Until it is replaced, /proc shows the process IDs of the outer namespace.
	if outer, _ := os.Readlink("/proc/self"); os.Getppid() != 1 || outer == fmt.Sprint(os.Getpid()) {
		must(errors.New(roleVariable + " is for internal use; unset it"))
	}
	must(os.NewSyscallError("mount /proc", unix.Mount("proc", "/proc", "proc", 0, "")))
	must(os.NewSyscallError("mount "+scratch, unix.Mount("tmpfs", scratch, "tmpfs", 0, "mode=755")))
	// The cgroups that `lead run` creates would outlive the run.
	if err := unix.Mount("tmpfs", "/sys/fs/cgroup", "tmpfs", 0, ""); err != unix.ENOENT {
		must(os.NewSyscallError("mount /sys/fs/cgroup", err))
	}
}
