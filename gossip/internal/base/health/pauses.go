package health

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
)

const (
	// tick is a multiple of the gossip interval of every profile, so the timer does not wake an idle process by itself.
	tick = time.Second
	// A gap between two signs of life is a pause if it has this length and the timer is overdue by half of it. The
	// signs alone prove nothing, because gossip stops when a node is alone. The timer is too coarse to give the length.
	shortestPause = 500 * time.Millisecond
	// MaxPauses bounds each list of pauses.
	MaxPauses = 32
)

// Pause is a time during which a process did not run.
type Pause struct {
	At     time.Time
	Length time.Duration // too long by up to a gossip interval
}

// Pauses detects and records the pauses of this process. Its zero value is ready, and it is safe for concurrent use.
type Pauses struct {
	// Long is the length from which a pause outdates the node's view. Set it before the first use.
	Long time.Duration

	mu      sync.Mutex
	last    time.Time // the latest sign of life
	due     time.Time // when the timer fires at the latest; zero before it is set
	resumed time.Time // the end of the latest long pause, by the wall clock
	longest []Pause   // oldest first
	fresh   []Pause   // not taken yet
	count   int
	total   time.Duration
}

// Watch runs the timer until ctx ends.
func (p *Pauses) Watch(ctx context.Context, phase wait.Phase) {
	for {
		p.Tick(time.Now())
		if !wait.For(ctx, phase.Until(tick)) {
			return
		}
	}
}

// Tick is Awake for the timer, which fires again within a second.
func (p *Pauses) Tick(now time.Time) {
	p.Awake(now)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.due = now.Add(tick)
}

// Awake records that the process runs. It returns the end of the latest long pause by the wall clock, or zero. A reader
// calls it first, because it may be the first to run after a pause.
func (p *Pauses) Awake(now time.Time) (resumed time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.last
	p.last = later(last, now)
	if p.due.IsZero() {
		return time.Time{}
	}
	// The monotonic clock may stop with the host. A step of the wall clock looks the same, so it is not listed.
	if wall := now.Round(0); wall.Sub(last) > max(p.Long, tick+shortestPause) {
		p.resumed = wall
	}
	if now.Sub(last) >= shortestPause && now.Sub(p.due) >= shortestPause/2 {
		p.record(Pause{last, now.Sub(last)})
	}
	return p.resumed
}

func (p *Pauses) record(pause Pause) {
	p.count, p.total = p.count+1, p.total+pause.Length
	if len(p.fresh) < MaxPauses {
		p.fresh = append(p.fresh, pause)
	}
	p.longest = append(p.longest, pause)
	if len(p.longest) > MaxPauses {
		shortest := slices.Index(p.longest, slices.MinFunc(p.longest, byLength))
		p.longest = slices.Delete(p.longest, shortest, shortest+1)
	}
}

func byLength(a, b Pause) int { return cmp.Compare(a.Length, b.Length) }

// Take returns the pauses since its last call.
func (p *Pauses) Take() (fresh []Pause) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fresh, p.fresh = p.fresh, nil
	return fresh
}

// List returns the longest pauses, and the number and total length of all.
func (p *Pauses) List() (longest []Pause, count int, total time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.longest), p.count, p.total
}
