package swim

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/budget"
)

// A node doubts a member that it knows only from a list that may be outdated: that of a peer which has just resumed
// (resume.go), or that of one seed while another has the member as gone. It verifies each such member (missed.go).
// Until then it does not gossip that the member is alive, and lists the member's instances only if it reaches them.

// doubtFor is how long a doubt lasts at most, in probe intervals. It is also the uptime until which a node is starting.
const doubtFor = 15

// doubts has the members that were doubted recently. Its zero value is ready.
type doubts struct {
	mu sync.Mutex
	of map[string]doubt
}

type doubt struct {
	until    time.Time
	answered bool
}

func (d doubt) open() bool { return !d.answered && time.Now().Before(d.until) }

func (d *Detector) starting() bool { return time.Since(d.started) < doubtFor*d.cfg.ProbeInterval }

// learnedWithin returns the listed members that this node first heard of within that time.
func (d *Detector) learnedWithin(period time.Duration) (names []string) {
	for m := range d.View().All() {
		if listed(m) && !m.Local && time.Since(m.FirstSeen) <= period {
			names = append(names, m.Name)
		}
	}
	return names
}

// doubtMembers verifies the members in turn. Each is probed once, whatever further peers say. It does not block.
func (d *Detector) doubtMembers(names []string) {
	until := time.Now().Add(doubtFor * d.cfg.ProbeInterval)
	names = d.doubts.add(names, until)
	if len(names) == 0 {
		return
	}
	d.Go(func(ctx context.Context) {
		ctx, cancel := context.WithDeadline(ctx, until)
		defer cancel()
		for _, name := range names {
			if !d.scheduler.Wait(ctx, budget.Repair, 2) || ctx.Err() != nil || !d.mayVerify() {
				return
			}
			if d.verify(name) {
				d.doubts.resolve(name)
			}
		}
	})
}

// add returns the names that were not doubted recently.
func (all *doubts) add(names []string, until time.Time) []string {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.of == nil {
		all.of = map[string]doubt{}
	}
	maps.DeleteFunc(all.of, func(_ string, d doubt) bool { return time.Now().After(d.until) })
	return slices.DeleteFunc(names, func(name string) bool {
		_, known := all.of[name]
		if !known {
			all.of[name] = doubt{until: until}
		}
		return known
	})
}

func (all *doubts) resolve(name string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.of[name] = doubt{until: all.of[name].until, answered: true}
}

// Doubts reports whether this node has yet to verify that the member is alive. It takes only a leaf lock.
func (d *Detector) Doubts(name string) bool {
	d.doubts.mu.Lock()
	defer d.doubts.mu.Unlock()
	entry, doubted := d.doubts.of[name]
	return doubted && entry.open()
}

// StartsInDoubt reports whether this node has just started, and still lists a member that it doubts.
func (d *Detector) StartsInDoubt() bool {
	if !d.starting() {
		return false
	}
	view := d.View()
	d.doubts.mu.Lock()
	defer d.doubts.mu.Unlock()
	for name, entry := range d.doubts.of {
		if m, _ := view.Member(name); entry.open() && listed(m) {
			return true
		}
	}
	return false
}
