package agent

import (
	"runtime"
	"time"
)

// A packet passes through several goroutines, two of them memberlist's. With several processors, each handover wakes
// another thread, which searches for work and goes back to sleep. That costs more than the packet. So an agent runs on
// one processor until it uses a large part of a core, as under sustained DNS or HTTP lookups. On saturated cores it
// never gets that much, and more threads would only wait for each other.

// busyShare is the part of a core from which an agent gets all processors. It is far below one, because the agent may
// share its core with the client that keeps it busy.
const busyShare = 0.25

// processorPacer decides how many processors the runtime has.
type processorPacer struct {
	used              time.Duration // CPU time at the last step
	steppedAt, busyAt time.Time
}

// step takes the CPU time of the process so far, and reports whether one processor is enough.
func (p *processorPacer) step(now time.Time, used time.Duration) (single bool) {
	if !p.steppedAt.IsZero() && (used-p.used).Seconds() > busyShare*now.Sub(p.steppedAt).Seconds() {
		p.busyAt = now
	}
	p.used, p.steppedAt = used, now
	return now.Sub(p.busyAt) >= busyFor
}

// useProcessors stops the world. The default follows the CPU limit of a container.
func useProcessors(single bool) {
	if single {
		runtime.GOMAXPROCS(1)
	} else {
		runtime.SetDefaultGOMAXPROCS()
	}
}
