// Package clock reads the clock that measures leases. All processes on a host share it, it cannot be set, and it
// advances while the host is suspended.
package clock

import "time"

// Clock is such a clock; tests give one of their own.
type Clock interface {
	// Now is the time since some moment that stays the same for as long as ID does.
	Now() time.Duration
	// ID names this run of the machine; empty where the system has no name for it.
	ID() string
}

// Machine is the clock of this machine.
var Machine Clock = machine{}

type machine struct{}

func (machine) Now() time.Duration { return now() }
func (machine) ID() string         { return id() }

// Or returns the clock that a function reads, whose run has no name; the machine's when there is none.
func Or(now func() time.Duration) Clock {
	if now == nil {
		return Machine
	}
	return given(now)
}

type given func() time.Duration

func (now given) Now() time.Duration { return now() }
func (given) ID() string             { return "" }
