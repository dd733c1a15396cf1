//go:build !linux

package usertext

import "io/fs"

// ReadOnlyMount reports whether a file is on a read-only mount. It is always false on systems other than Linux.
func ReadOnlyMount(string) bool { return false }

// OwnedByRoot reports whether a file belongs to root. It is always false on systems other than Linux.
func OwnedByRoot(fs.FileInfo) bool { return false }
