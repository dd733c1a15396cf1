//go:build unix && !linux

package supervisor

import "os"

// program is the file of this program.
func program() (string, error) { return os.Executable() }
