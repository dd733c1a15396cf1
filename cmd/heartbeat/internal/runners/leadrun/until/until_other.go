//go:build unix && !linux

package until

import (
	"errors"
	"time"
)

// Shared tells nothing here: what reads it, `heartbeat address`, is for Linux.
type Shared struct{}

// Share makes it.
func Share() (*Shared, error) { return &Shared{}, nil }

// Path is the value of Variable.
func (*Shared) Path() string { return "" }

// Set tells nobody.
func (*Shared) Set(_, _ time.Duration) {}

// Lingers reports that nothing does.
func (*Shared) Lingers() time.Duration { return 0 }

// Close reports that nothing lingers.
func (*Shared) Close() time.Duration { return 0 }

// Lease is never opened here.
type Lease struct{}

// Open fails.
func Open(string) (*Lease, error) { return nil, errors.ErrUnsupported }

// Until is never called.
func (*Lease) Until() time.Duration { return 0 }
