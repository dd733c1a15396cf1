//go:build unix

package acceptlog

import (
	"fmt"
	"syscall"
)

// openFiles says how many files this process may have open, for a sentence.
func openFiles() string {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return ""
	}
	return fmt.Sprintf(" (%d)", limit.Cur)
}
