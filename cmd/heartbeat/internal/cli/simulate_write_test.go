package cli

import (
	"io"
	"os"
	"syscall"
	"testing"
)

// An empty agent.yaml would pass for the advice, and the next search would refuse to replace it.
func TestFailedWriteLeavesNoPartOfAReport(t *testing.T) {
	s := &simulation{out: t.TempDir()}
	err := s.write(tunedFile, func(io.Writer) error { return syscall.ENOSPC })
	if left, _ := os.ReadDir(s.out); err == nil || len(left) > 0 {
		t.Errorf("error %v, and the directory has %v", err, left)
	}
}
