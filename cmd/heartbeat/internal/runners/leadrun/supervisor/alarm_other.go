//go:build unix && !linux

package supervisor

import (
	"time"

	"heartbeat/gossip"
)

// Alarm rings at a moment of gossip.Clock, if the process is not stopped and the machine does not sleep then.
type Alarm struct {
	C     <-chan time.Time // may ring too early
	timer *time.Timer
}

// NewAlarm makes one.
func NewAlarm() (*Alarm, error) {
	t := time.NewTimer(time.Hour)
	return &Alarm{C: t.C, timer: t}, nil
}

// Set replaces the moment at which it rings; one that has passed rings at once.
func (a *Alarm) Set(at time.Duration) error {
	a.timer.Reset(at - gossip.Clock())
	return nil
}
