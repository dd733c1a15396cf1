package wait

import "time"

// Phase aligns periodic timers. Waking the process costs more than the work of an idle node's timers, so those whose
// periods are multiples of one another should fire together. A time.Ticker cannot do that: its phase is the moment at
// which its goroutine happened to create it.
//
// The zero Phase aligns nothing.
type Phase struct{ origin time.Time }

// NewPhase returns the phase of a time.Ticker that was created just now.
func NewPhase() Phase { return Phase{time.Now()} }

// Until returns the time until the next multiple of the period. That is more than 0, and at most the period.
func (p Phase) Until(period time.Duration) time.Duration {
	if p.origin.IsZero() {
		return period
	}
	return period - time.Since(p.origin)%period
}
