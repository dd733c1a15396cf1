//go:build !linux

package daemonlog

import "os"

func streamID(*os.File) string { return "" }
