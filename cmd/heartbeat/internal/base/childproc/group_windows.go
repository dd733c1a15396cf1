package childproc

import "os"

// end ends the program alone: there is no signal that would ask, and no group that could be killed as one.
func end(p *os.Process, _ bool) error { return p.Kill() }

func keepThread() (release func()) { return func() {} }
