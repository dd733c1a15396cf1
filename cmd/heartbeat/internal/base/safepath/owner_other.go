//go:build !unix

package safepath

import "io/fs"

// Ours is always true: on Windows, creating a symbolic link is a privilege, and access lists decide the rest.
func Ours(fs.FileInfo) bool { return true }

func othersCanReplace(fs.FileInfo) bool { return false }

func linkedIn(_, _ fs.FileInfo) bool { return false }
