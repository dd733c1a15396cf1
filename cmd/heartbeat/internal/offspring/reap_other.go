//go:build !linux

package offspring

import "context"

// ReapOrphans does nothing: only Linux containers run an application as process 1.
func ReapOrphans(context.Context) {}
