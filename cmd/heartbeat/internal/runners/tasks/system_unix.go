//go:build unix

package tasks

import (
	"io"
	"os"
	"syscall"
)

// inherited opens a pipe from the runner. The programs that the task starts do not inherit it.
func inherited(fd int) io.Writer {
	syscall.CloseOnExec(fd)
	return os.NewFile(uintptr(fd), "runner")
}
