//go:build unix && !linux

package supervisor

import (
	"fmt"
	"os"
	"syscall"
)

// adopt does nothing here: what leaves the group of the program gets away.
func adopt() error { return nil }

// exited reports whether a child has exited and been reaped.
func exited(pid int) bool { return syscall.Kill(pid, 0) == syscall.ESRCH }

// signalAll sends a signal to the group of the program. It returns what it found, for people.
func signalAll(program int, s syscall.Signal) []string {
	if program == 0 || syscall.Kill(-program, s) != nil {
		return nil
	}
	return []string{fmt.Sprintf("group %d", program)}
}

// Only Linux can kill the program when the holder and the keeper die together.
type (
	tripwire struct{}
	cgroup   struct{}
)

func newTripwire() (tripwire, error)        { return tripwire{}, nil }
func (tripwire) aim(int)                    {}
func newCgroup() (*cgroup, *os.File, error) { return nil, nil, nil }
func (*cgroup) add(int) error               { return nil }
func (*cgroup) remove()                     {}
