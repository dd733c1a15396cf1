package tasks

import "io"

// OpenReports is called by a task's process.
func OpenReports() io.Writer { return io.Discard }
