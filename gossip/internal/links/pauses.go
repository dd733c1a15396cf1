package links

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

const (
	// A gap between two signs of life is a pause if it has this length and the timer is overdue by half of it. The
	// signs alone prove nothing, because gossip stops when a node is alone. The timer is too coarse to give the length.
	shortestPause = 500 * time.Millisecond
	maxPauses     = 32
)

// Pause is a time during which a member's process did not run.
type Pause struct {
	At     time.Time
	Length time.Duration // too long by up to a gossip interval
}

// pauses detects and records the pauses of this process.
type pauses struct {
	mu      sync.Mutex
	last    time.Time // the latest sign of life
	due     time.Time // when the timer fires at the latest; zero before it is set
	longest []Pause   // oldest first
	fresh   []Pause   // not taken yet
	count   int
	total   time.Duration
}

func newPauses(started time.Time) *pauses { return &pauses{last: started} }

func (p *pauses) expect(due time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.due = due
}

func (p *pauses) awake(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	pause := Pause{p.last, now.Sub(p.last)}
	if pause.Length <= 0 {
		return
	}
	p.last = now
	if p.due.IsZero() || pause.Length < shortestPause || now.Sub(p.due) < shortestPause/2 {
		return
	}
	p.count, p.total = p.count+1, p.total+pause.Length
	if len(p.fresh) < maxPauses {
		p.fresh = append(p.fresh, pause)
	}
	if p.longest = append(p.longest, pause); len(p.longest) > maxPauses {
		shortest := slices.Index(p.longest, slices.MinFunc(p.longest, byLength))
		p.longest = slices.Delete(p.longest, shortest, shortest+1)
	}
}

func byLength(a, b Pause) int { return cmp.Compare(a.Length, b.Length) }

func (p *pauses) take() (fresh []Pause) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fresh, p.fresh = p.fresh, nil
	return fresh
}

func (p *pauses) list() (longest []Pause, count int, total time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.longest), p.count, p.total
}
