package swim

import (
	"sync"
	"time"

	"heartbeat/gossip/internal/base/health"
)

// A process that resumes from a long pause lists members that may have died meanwhile, and its gossip queue is as old.
// It says so in state exchanges, and gossips that another member is alive only if it has heard that since. A receiver
// could not tell an older process of a dead member from a newer one.

// resumption has the members that gossip has called alive since a long pause. Its zero value is ready.
type resumption struct {
	mu    sync.Mutex
	at    time.Time       // guarded by mu; the end of that pause
	heard map[string]bool // guarded by mu
}

// Pauses returns the record of this process's pauses.
func (d *Detector) Pauses() *health.Pauses { return &d.pauses }

// resumedAt returns the end of the latest long pause, and reports whether the view may still be outdated.
func (d *Detector) resumedAt() (at time.Time, recent bool) {
	at = d.pauses.Awake(time.Now())
	age := time.Since(at)
	return at, age >= 0 && age < staleFor*d.cfg.ProbeInterval
}

// justResumed is wire.StateSync.Stale.
func (d *Detector) justResumed() bool {
	_, recent := d.resumedAt()
	return recent
}

// noteAlive is tap.Config.OnAlive. The first packets after a pause have waited in the socket, and are no news.
func (d *Detector) noteAlive(member string) {
	at, recent := d.resumedAt()
	if !recent || time.Since(at) < d.cfg.GossipInterval/2 {
		return
	}
	r := &d.resumption
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.at.Equal(at) {
		r.at, r.heard = at, map[string]bool{}
	}
	if len(r.heard) < d.cfg.MaxMembers {
		r.heard[member] = true
	}
}

// withholds is tap.Config.Withholds.
func (d *Detector) withholds(member string) bool {
	at, recent := d.resumedAt()
	switch {
	case member == d.cfg.Name:
		return false
	case d.Doubts(member):
		return true
	case !recent:
		return false
	}
	r := &d.resumption
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.at.Equal(at) || !r.heard[member]
}

// ResumesInDoubt reports whether this node has just resumed from a pause, and no peer has confirmed its member list
// since. It may list hosts that died meanwhile.
func (d *Detector) ResumesInDoubt() bool {
	at, recent := d.resumedAt()
	if d.digests == nil || !recent {
		return false
	}
	return d.digests.Counts().LastAgree.Before(at.Add(d.cfg.GossipInterval / 2)) // earlier acks waited in the socket
}
