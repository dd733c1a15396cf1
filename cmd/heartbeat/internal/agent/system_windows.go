package agent

import (
	"errors"
	"os"
	"time"
)

// Supported says whether an agent can run on this system, and if not, what to do instead.
func Supported() error {
	return errors.New("an agent does not run on Windows: run it on Linux, macOS or FreeBSD (or in WSL). " +
		"The other commands work here against a remote agent: heartbeat --address HOST:PORT members")
}

func notifyOfRestart(chan<- os.Signal) {}

func lockFile(*os.File) error { return errors.ErrUnsupported }

func monotonicMicros() (int64, error) { return 0, errors.ErrUnsupported }

func openFileLimit() uint64 { return 0 }

func cpuTime() time.Duration { return 0 }

func inode(string) uint64 { return 0 }
