package clock

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

func now() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("this kernel has no CLOCK_BOOTTIME: " + err.Error()) // Linux has it since 2.6.39, before anything that Go runs on
	}
	return time.Duration(t.Nano()) - offset()
}

// offset is what this process's time namespace adds to the clock. Without it, all namespaces read the same time.
var offset = sync.OnceValue(func() time.Duration {
	text, _ := os.ReadFile("/proc/self/timens_offsets") // missing if the kernel has no time namespaces
	for line := range strings.Lines(string(text)) {
		var name string
		var seconds, nanoseconds time.Duration
		if _, err := fmt.Sscan(line, &name, &seconds, &nanoseconds); err == nil && (name == "boottime" || name == "7") {
			return seconds*time.Second + nanoseconds // Linux 5.6 names the clock by its number
		}
	}
	return 0
})

var id = sync.OnceValue(func() string {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	id := strings.TrimSpace(string(text))
	if offset() != 0 {
		id += "-host" // 0.13.0 names the same clock so, and compares that name with its own
	}
	return id
})
