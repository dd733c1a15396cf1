//go:build unix && !linux

package clock

import (
	"time"

	"golang.org/x/sys/unix"
)

// now reads CLOCK_MONOTONIC, which goes on during sleep on macOS; on the BSDs it may not.
func now() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		panic("this system has no CLOCK_MONOTONIC: " + err.Error())
	}
	return time.Duration(t.Nano())
}

func id() string { return "" }
