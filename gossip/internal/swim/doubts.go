package swim

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/budget"
)

// A node that has just started knows members only from its seeds. It doubts a member if one seed lists it and another
// has it as gone, or if a seed has just resumed from a long pause. The node verifies each such member (missed.go), and
// its view is not trustworthy until they have all answered or failed. Meanwhile it does not gossip that they are alive.

// doubtFor is the uptime, in probe intervals, at which all doubts end. It is also how long a pause is recent.
const doubtFor = 15

// doubts has the members that were doubted. Its zero value is ready.
type doubts struct {
	mu       sync.Mutex
	answered map[string]bool // false while the doubt lasts
}

func (d *Detector) mayDoubt() bool { return time.Since(d.started) < doubtFor*d.cfg.ProbeInterval }

// doubtMembers verifies the named members and, with all, then the others. Each is probed once, whatever later seeds say.
func (d *Detector) doubtMembers(names []string, all bool) {
	if all {
		for m := range d.View().All() {
			if listed(m) && !m.Local {
				names = append(names, m.Name)
			}
		}
	}
	names = d.doubts.add(names)
	if len(names) == 0 {
		return
	}
	d.Go(func(ctx context.Context) {
		for _, name := range names {
			if !d.scheduler.Wait(ctx, budget.Repair, 2) || !d.mayVerify() {
				return
			}
			if !d.verify(name) {
				continue
			}
			d.doubts.resolve(name)
			if !d.mayDoubt() {
				return
			}
		}
	})
}

// add returns the names that were not doubted before.
func (all *doubts) add(names []string) []string {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.DeleteFunc(names, func(name string) bool {
		_, known := all.answered[name]
		if all.answered == nil {
			all.answered = map[string]bool{}
		}
		if !known {
			all.answered[name] = false
		}
		return known
	})
}

func (all *doubts) resolve(name string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.answered[name] = true
}

func (d *Detector) doubtsMember(name string) bool {
	if !d.mayDoubt() {
		return false
	}
	d.doubts.mu.Lock()
	defer d.doubts.mu.Unlock()
	answered, doubted := d.doubts.answered[name]
	return doubted && !answered
}

// HasDoubts reports whether this node has just started, and still lists a doubted member that has not answered.
func (d *Detector) HasDoubts() bool {
	if !d.mayDoubt() {
		return false
	}
	view := d.View()
	d.doubts.mu.Lock()
	defer d.doubts.mu.Unlock()
	for name, answered := range d.doubts.answered {
		if m, _ := view.Member(name); !answered && listed(m) {
			return true
		}
	}
	return false
}

// lastSleep tracks long gaps in gossip. It uses the wall clock, because the monotonic one may stop with the host.
type lastSleep struct {
	awake    atomic.Int64 // the last gossip round, in Unix nanoseconds
	from, to atomic.Int64 // the last long gap
}

func (d *Detector) noteAwake() {
	now := time.Now().UnixNano()
	before := d.sleep.awake.Swap(now)
	if before != 0 && time.Duration(now-before) > settledAfter*max(d.cfg.ProbeInterval, d.cfg.GossipInterval) {
		d.sleep.from.Store(before)
		d.sleep.to.Store(now)
	}
}

// justResumed is wire.StateSync.Stale. A node that is alone does not gossip either, but lists no member from before.
func (d *Detector) justResumed() bool {
	d.noteAwake() // the request may have waited in the kernel, and precede the first gossip round
	if time.Since(time.Unix(0, d.sleep.to.Load())) > doubtFor*d.cfg.ProbeInterval {
		return false
	}
	from := time.Unix(0, d.sleep.from.Load())
	for m := range d.View().All() {
		if listed(m) && !m.Local && m.Since.Before(from) {
			return true
		}
	}
	return false
}
