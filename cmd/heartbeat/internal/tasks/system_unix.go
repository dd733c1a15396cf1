//go:build unix

package tasks

import (
	"io"
	"os"
	"syscall"
)

// OpenReports is called by a task's process. The programs that it starts do not inherit the pipe.
func OpenReports() io.Writer {
	syscall.CloseOnExec(reportFD)
	return os.NewFile(reportFD, "reports")
}
