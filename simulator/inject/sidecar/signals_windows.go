package sidecar

import (
	"context"
	"syscall"
)

// The signals that freeze a process and let it go on. There are none here, nor a /proc in which a fault agent would find an agent.
const sigStop, sigCont = syscall.Signal(0x13), syscall.Signal(0x12)

// ReapOrphans does nothing: no process is given to another one here.
func ReapOrphans(context.Context) {}
