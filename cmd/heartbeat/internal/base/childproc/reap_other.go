//go:build !linux

package childproc

import "context"

// ReapOrphans does nothing: only Linux containers run an application as process 1.
func ReapOrphans(context.Context) {}
