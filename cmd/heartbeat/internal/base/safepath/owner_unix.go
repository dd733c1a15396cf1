//go:build unix

package safepath

import (
	"io/fs"
	"os"
	"syscall"
)

// Ours reports whether a file belongs to root or to the user of this process.
func Ours(info fs.FileInfo) bool {
	uid := int(info.Sys().(*syscall.Stat_t).Uid)
	return uid == 0 || uid == os.Geteuid()
}

// shared includes write access through an ACL, which shows in the group bits.
func shared(dir fs.FileInfo) bool { return dir.Mode()&0o022 != 0 }

// othersCanReplace reports whether another user can rename or remove our entries of a directory.
func othersCanReplace(dir fs.FileInfo) bool {
	return !Ours(dir) || shared(dir) && dir.Mode()&fs.ModeSticky == 0
}

// linkedIn reports whether another user may have put the entry into a sticky directory as a hard link.
func linkedIn(entry, dir fs.FileInfo) bool {
	return shared(dir) && entry.Sys().(*syscall.Stat_t).Nlink > 1
}
