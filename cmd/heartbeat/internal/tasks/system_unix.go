//go:build unix

package tasks

import (
	"io"
	"io/fs"
	"os"
	"syscall"
)

func ownedByUs(info fs.FileInfo) bool {
	uid := int(info.Sys().(*syscall.Stat_t).Uid)
	return uid == 0 || uid == os.Geteuid()
}

// OpenReports is called by a task's process. The programs that it starts do not inherit the pipe.
func OpenReports() io.Writer {
	syscall.CloseOnExec(reportFD)
	return os.NewFile(reportFD, "reports")
}
