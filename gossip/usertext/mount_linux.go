package usertext

import (
	"io/fs"
	"syscall"

	"golang.org/x/sys/unix"
)

// ReadOnlyMount reports whether a file is on a read-only mount. It is always false on systems other than Linux.
func ReadOnlyMount(path string) bool {
	var mount unix.Statfs_t
	return unix.Statfs(path, &mount) == nil && mount.Flags&unix.ST_RDONLY != 0
}

// OwnedByRoot reports whether a file belongs to root. It is always false on systems other than Linux.
func OwnedByRoot(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Uid == 0
}
