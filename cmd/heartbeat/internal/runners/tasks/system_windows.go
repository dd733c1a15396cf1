package tasks

import "io"

// OpenReports is called by a task's process.
func OpenReports() func(Report) { return reportTo(io.Discard) }
