//go:build unix

package childproc

import (
	"os"
	"runtime"
	"syscall"
)

// end asks the process group of a program that Attr has given one to end, or makes it.
func end(p *os.Process, force bool) error {
	sig := syscall.SIGTERM
	if force {
		sig = syscall.SIGKILL
	}
	return syscall.Kill(-p.Pid, sig)
}

func keepThread() (release func()) {
	runtime.LockOSThread()
	return runtime.UnlockOSThread
}

// Signal sends a signal to the program and what it has started. It fails if none of them is left.
func (g Group) Signal(s syscall.Signal) error { return syscall.Kill(-g.Process.Pid, s) }
