//go:build !unix

package render

import (
	"io/fs"
	"os"
)

// copyOwner does nothing: on Windows, a new file inherits its permissions from its directory.
func copyOwner(*os.File, fs.FileInfo) error { return nil }
