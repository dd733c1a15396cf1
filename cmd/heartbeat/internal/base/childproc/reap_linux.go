package childproc

import (
	"context"
	"os"
	"os/signal"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ReapOrphans collects exited processes that this one has inherited as process 1, until ctx ends. While it runs, all
// children must be started with Group.Run, or they lose their exit status to it.
func ReapOrphans(ctx context.Context) {
	exited := make(chan os.Signal, 1)
	signal.Notify(exited, unix.SIGCHLD)
	defer signal.Stop(exited)
	for ctx.Err() == nil {
		var retry <-chan time.Time
		if !reap() {
			retry = time.After(20 * time.Millisecond)
		}
		select {
		case <-exited:
		case <-retry:
		case <-ctx.Done():
		}
	}
}

// reap returns false if it stopped at a zombie that may belong to a Group: waitid shows one zombie at a time.
func reap() bool {
	for pid := nextZombie(); pid != 0; pid = nextZombie() {
		// In this order, because Run records its child before it stops counting as starting.
		if starting.Load() > 0 {
			return false
		}
		if _, own := children.Load(pid); own {
			return false
		}
		_, _ = unix.Wait4(pid, nil, unix.WNOHANG, nil) // fails if its Group has collected it meanwhile
	}
	return true
}

// nextZombie returns an exited child without collecting it, or 0.
func nextZombie() int {
	var info struct { // siginfo_t; unix.Siginfo hides si_pid
		_   [3]int32
		_   [0]uintptr // the union is pointer-aligned
		pid int32
		_   [unsafe.Sizeof(unix.Siginfo{})]byte
	}
	if unix.Waitid(unix.P_ALL, 0, (*unix.Siginfo)(unsafe.Pointer(&info)), unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) != nil {
		return 0
	}
	return int(info.pid)
}
