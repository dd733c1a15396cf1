package swim

import (
	"sync"
	"sync/atomic"
	"time"
)

// A process that resumes from a long pause lists members that may have died meanwhile, and its gossip queue is as old.
// It says so in state exchanges, and gossips that another member is alive only if it has heard that since. A receiver
// could not tell an older process of a dead member from a newer one.

// pauses detects long gaps in gossip. It uses the wall clock, because the monotonic one may stop with the host.
type pauses struct {
	awake   atomic.Int64 // in Unix nanoseconds; 0 while the node is alone, and so does not gossip
	resumed atomic.Int64 // the end of the last long gap

	mu    sync.Mutex
	heard map[string]bool // guarded by mu; the members that gossip has called alive since then
}

// noteAwake must be called in each round of gossip, and when a member is gone.
func (d *Detector) noteAwake() {
	if d.cfg.CarryInAcks { // the owner has memberlist's gossip channel, so the rounds cannot be seen
		return
	}
	now := time.Now().UnixNano()
	last := now
	if d.table.Held() <= 1 {
		last = 0
	}
	before := d.pauses.awake.Swap(last)
	if before != 0 && time.Duration(now-before) > settledAfter*max(d.cfg.ProbeInterval, d.cfg.GossipInterval) {
		d.pauses.mu.Lock()
		d.pauses.heard = map[string]bool{}
		d.pauses.mu.Unlock()
		d.pauses.resumed.Store(now)
	}
}

// justResumed is wire.StateSync.Stale.
func (d *Detector) justResumed() bool {
	d.noteAwake() // the caller may be the first to run after the pause
	age := time.Since(time.Unix(0, d.pauses.resumed.Load()))
	return age >= 0 && age < doubtFor*d.cfg.ProbeInterval
}

// noteAlive is tap.Config.OnAlive. The first packets after a pause have waited in the socket, and are no news.
func (d *Detector) noteAlive(member string) {
	if !d.justResumed() || time.Since(time.Unix(0, d.pauses.resumed.Load())) < d.cfg.GossipInterval/2 {
		return
	}
	d.pauses.mu.Lock()
	defer d.pauses.mu.Unlock()
	if len(d.pauses.heard) < d.cfg.MaxMembers {
		d.pauses.heard[member] = true
	}
}

// withholds is tap.Config.Withholds.
func (d *Detector) withholds(member string) bool {
	switch {
	case member == d.cfg.Name:
		return false
	case d.Doubts(member):
		return true
	case !d.justResumed():
		return false
	}
	d.pauses.mu.Lock()
	defer d.pauses.mu.Unlock()
	return !d.pauses.heard[member]
}
