package gossip

import (
	"io/fs"

	"heartbeat/gossip/internal/base/atomicfile"
	"heartbeat/gossip/internal/base/boltcheck"
)

// WriteFileAtomic replaces a file atomically, and syncs the file and its directory. Readers see either the old or the
// new content, even after a crash or on a full disk. If path is a symbolic link, its target is replaced.
func WriteFileAtomic(path string, data []byte, mode fs.FileMode) error {
	return atomicfile.Write(path, data, mode)
}

// CreateFileAtomic is like WriteFileAtomic, but fails with fs.ErrExist if the path exists.
func CreateFileAtomic(path string, data []byte, mode fs.FileMode) error {
	return atomicfile.Create(path, data, mode)
}

// SyncDir makes the creations, renames and removals in a directory survive a power loss. It does nothing on Windows,
// on file systems that cannot sync a directory, and in a directory that the user may not read.
func SyncDir(path string) error { return atomicfile.SyncDir(path) }

// CheckBoltFile validates the pages of a bbolt database that is not open for writing. bbolt itself can hang or exhaust
// memory on a damaged file. The error is a *fs.PathError if the file cannot be read, and otherwise describes the
// damage.
func CheckBoltFile(path string) error { return boltcheck.File(path) }
