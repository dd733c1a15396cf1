package tasks

import "io"

func inherited(int) io.Writer { return io.Discard }
