package daemonlog

import (
	"fmt"
	"os"
	"syscall"
)

// streamID identifies a file as $JOURNAL_STREAM does: see systemd.exec(5).
func streamID(file *os.File) string {
	info, err := file.Stat()
	if err != nil {
		return ""
	}
	stat := info.Sys().(*syscall.Stat_t)
	return fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}
