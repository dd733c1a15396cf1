package tasks

import (
	"io"
	"io/fs"
)

// ownedByUs trusts no file, because tasks do not run on Windows.
func ownedByUs(fs.FileInfo) bool { return false }

// OpenReports is called by a task's process.
func OpenReports() io.Writer { return io.Discard }
