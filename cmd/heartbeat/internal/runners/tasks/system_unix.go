//go:build unix

package tasks

import (
	"os"
	"syscall"
)

// OpenReports is called by a task's process. The programs that it starts do not inherit the pipe.
func OpenReports() func(Report) {
	syscall.CloseOnExec(reportFD)
	return reportTo(os.NewFile(reportFD, "reports"))
}
