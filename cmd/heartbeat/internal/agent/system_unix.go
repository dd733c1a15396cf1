//go:build unix

package agent

import (
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Supported says whether an agent can run on this system, and if not, what to do instead.
func Supported() error { return nil }

func notifyOfRestart(c chan<- os.Signal) { signal.Notify(c, syscall.SIGUSR2) }

// lockFile locks a file for this process alone. It fails with syscall.EWOULDBLOCK when another process has it.
func lockFile(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

// monotonicMicros is the clock by which service managers order reloads.
func monotonicMicros() (int64, error) {
	var now unix.Timespec
	err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now)
	return now.Nano() / 1000, err
}

// openFileLimit is this process's limit, which Go has raised to the hard one. It is 0 if unknown.
func openFileLimit() uint64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return uint64(limit.Cur)
}

// cpuTime is what this process has used so far.
func cpuTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // it fails only for invalid arguments
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// inode returns the number of a file, or 0 if it cannot be read.
func inode(path string) uint64 {
	var stat unix.Stat_t
	_ = unix.Stat(path, &stat)
	return stat.Ino
}
