package swim

import (
	"math/rand/v2"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/heal"
	"heartbeat/gossip/wire"
)

// oneMerge is for how many probe intervals further notices are about the same merge, which several nodes may notice.
const oneMerge = 10

type lastMerge struct {
	mu     sync.Mutex
	notice wire.Merged
	at     time.Time
}

// hearMerged relays a notice, and reports it unless the merge is known.
func (d *Detector) hearMerged(notice *wire.Merged, message []byte) {
	m := &d.merge
	m.mu.Lock()
	defer m.mu.Unlock()
	if d.outbox.Knows(notice.ID) {
		return
	}
	restored := !m.at.IsZero() && notice.ID == m.notice.ID
	if !restored && time.Since(m.at) > oneMerge*d.cfg.ProbeInterval {
		m.notice, m.at = *notice, time.Now()
		d.inbox.Put(heal.Merged(notice))
	}
	d.outbox.Relay(notice.ID, message)
}

// AnnounceMerge reports to all members that two clusters have merged. It first waits a probe interval for both sides
// to learn of each other, because a node relays the notice only to the members that it knows.
func (d *Detector) AnnounceMerge(notice wire.Merged) {
	wait.For(d.Context(), d.cfg.ProbeInterval)
	// The other side takes an operator's join for an accident, and a member that restarts may hear only this notice.
	if known, _, at := d.LastMerge(); known.Via == wire.ViaCommand && time.Since(at) <= oneMerge*d.cfg.ProbeInterval {
		notice = known
	}
	notice.ID = rand.Uint64()
	if message, err := wire.Encode(&notice); err == nil { // it fails only for names that no member can have
		d.hearMerged(&notice, message)
	}
}

// LastMerge returns the last notice of a merge, and when it arrived; zero values if there was none.
func (d *Detector) LastMerge() (notice wire.Merged, reason string, at time.Time) {
	d.merge.mu.Lock()
	defer d.merge.mu.Unlock()
	return d.merge.notice, heal.Merged(&d.merge.notice).Reason, d.merge.at
}

// RestoreMerge takes the LastMerge of this node's previous run, unless this run has heard of one.
func (d *Detector) RestoreMerge(notice wire.Merged, at time.Time) {
	d.merge.mu.Lock()
	defer d.merge.mu.Unlock()
	if d.merge.at.IsZero() {
		d.merge.notice, d.merge.at = notice, at
	}
}

// LastRefused returns the last member for which the table had no room, and when.
func (d *Detector) LastRefused() (name string, at time.Time) { return d.table.LastRefused() }
