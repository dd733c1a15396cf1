package childproc

import (
	"os"
	"syscall"
)

// end ends the program alone: there is no signal that would ask, and no group that could be killed as one.
func end(p *os.Process, _ bool) error { return p.Kill() }

func keepThread() (release func()) { return func() {} }

// Signal sends a signal to the program. Windows supports only SIGKILL.
func (g Group) Signal(s syscall.Signal) error { return g.Process.Signal(s) }
