package swim

import (
	"sync"
	"time"
)

// A process that resumes from a long pause lists members that may have died meanwhile, and its gossip queue is as old.
// It says so in state exchanges, and gossips that another member is alive only if it has heard that since. A receiver
// could not tell an older process of a dead member from a newer one.

// pauses detects long gaps in gossip. It takes times from the wall clock, because the monotonic one may stop with the
// host. It is safe for concurrent use.
type pauses struct {
	mu        sync.Mutex
	gossiping bool        // guarded by mu, as all below; a node that is alone does not gossip
	awake     time.Time   // when it last noted that
	resumed   *resumption // nil unless there has been a gap
}

// resumption is the end of a long gap.
type resumption struct {
	at    time.Time
	heard map[string]bool // the members that gossip has called alive since then
	told  bool            // the core knows
}

// takeNew reports each pause once.
func (p *pauses) takeNew() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.resumed == nil || p.resumed.told {
		return false
	}
	p.resumed.told = true
	return true
}

// note records that the process runs. An interval longer than gap since the last call is a pause.
func (p *pauses) note(now time.Time, gossiping bool, gap time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.gossiping && now.Sub(p.awake) > gap {
		p.resumed = &resumption{at: now, heard: map[string]bool{}}
	}
	p.gossiping, p.awake = gossiping, now
}

// resumedBetween reports whether a pause has ended at least minAge and less than maxAge ago.
func (p *pauses) resumedBetween(now time.Time, minAge, maxAge time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.resumed == nil {
		return false
	}
	age := now.Sub(p.resumed.at)
	return age >= minAge && age < maxAge
}

func wallClock() time.Time { return time.Now().Round(0) }

// noteAwake must be called in each round of gossip, and when a member is gone.
func (d *Detector) noteAwake() {
	if d.cfg.CarryInAcks { // the owner has memberlist's gossip channel, so the rounds cannot be seen
		return
	}
	d.pauses.note(wallClock(), d.table.Held() > 1, settledAfter*max(d.cfg.ProbeInterval, d.cfg.GossipInterval))
}

// justResumed is wire.StateSync.Stale.
func (d *Detector) justResumed() bool { return d.resumedAtLeast(0) }

// resumedAtLeast reports whether the node has just resumed, but at least that long ago. If so, pauses.resumed is set.
func (d *Detector) resumedAtLeast(ago time.Duration) bool {
	d.noteAwake() // the caller may be the first to run after the pause
	return d.pauses.resumedBetween(wallClock(), ago, doubtFor*d.cfg.ProbeInterval)
}

// noteAlive is tap.Config.OnAlive. The first packets after a pause have waited in the socket, and are no news.
func (d *Detector) noteAlive(member string) {
	if !d.resumedAtLeast(d.cfg.GossipInterval / 2) {
		return
	}
	d.pauses.mu.Lock()
	defer d.pauses.mu.Unlock()
	if heard := d.pauses.resumed.heard; len(heard) < d.cfg.MaxMembers {
		heard[member] = true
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
	return !d.pauses.resumed.heard[member]
}
