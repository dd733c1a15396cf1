//go:build !linux

package systemagent

import (
	"context"
	"errors"
	"net"
)

// Verify needs Linux.
func (Verifier) Verify(context.Context, string, net.Conn) error { return errors.ErrUnsupported }
