package supervisor

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// tripwire makes the kernel kill a process group when this process dies, however it dies, and needs no privilege.
//
// It is a pipe with both ends in this process. When one end closes, the kernel signals the owner of the other end
// (O_ASYNC in fcntl(2)), and that signal is set to SIGKILL. Both ends are armed because they close in any order.
type tripwire [2]int

func newTripwire() (t tripwire, err error) {
	if err := unix.Pipe2(t[:], unix.O_CLOEXEC); err != nil {
		return t, fmt.Errorf("cannot create a pipe: %w", err)
	}
	for _, fd := range t {
		// Only a sandbox that emulates Linux refuses these. The command can still run there, without this defense.
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETSIG, int(unix.SIGKILL)); err == nil {
			_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETFL, unix.O_ASYNC)
		}
	}
	return t, nil
}

// aim selects the group. The kernel refers to the group itself, so a reused ID is never hit.
func (t tripwire) aim(group int) {
	for _, fd := range t {
		_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETOWN, -group) // it exists, because its leader has not been reaped
	}
}
