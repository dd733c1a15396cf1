//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"

	"heartbeat/scripts/internal/rig"
)

// The program runs itself in two more roles: as the harness inside the sandbox, and as a workload's client on a host.
const (
	roleVariable = "CHAOS_ROLE"
	roleHarness  = "harness"
	roleClient   = "client"
)

const scratch = rig.Scratch

func self() string {
	path, err := os.Executable()
	must(err)
	return path
}

// runSandbox runs the harness in namespaces of its own, and returns its exit code.
func runSandbox(args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	code, err := rig.RunSandbox(ctx, roleVariable+"="+roleHarness, args...)
	must(err)
	return min(code, exitNoVerdict)
}

func enterSandbox() {
	if err := rig.EnterSandbox(); err != nil {
		must(fmt.Errorf("%w; %s is for internal use", err, roleVariable))
	}
	favor(os.Getpid()) // every fsync waits for syncGate
	// The cgroups that `lead run` creates would outlive the run.
	if err := unix.Mount("tmpfs", "/sys/fs/cgroup", "tmpfs", 0, ""); err != unix.ENOENT {
		must(os.NewSyscallError("mount /sys/fs/cgroup", err))
	}
}
