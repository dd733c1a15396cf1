package lead

import (
	"slices"
	"time"
)

// diskWatch moves Raft leadership away from a slow disk, for which every renewal in the cluster would wait.
// It counts time in ticks.
type diskWatch struct {
	ticks        int64
	saves        []save           // the slowest of the last lease, each shorter than those before it
	slowInARow   int              // of the saves that have ended
	nextTransfer int64            // the earliest next attempt
	attempts     int              // rotates the successor
	heard        map[uint64]int64 // when each member's last message arrived
}

type save struct {
	took  time.Duration
	until int64 // when it is no longer recent
}

const (
	transferTicks = 3  // between attempts
	activeTicks   = 20 // a follower that was silent for longer is not counted on

	// When all voters are overloaded, their saves vary so widely that a follower often looks better by chance, and the
	// elections would cost more leases than the load. So it must be clearly better, unless the slowness lasts.
	clearlyBetter = 4
	lastingSaves  = 2
)

// Saving reports how long the current save has taken so far. If that is too long, a Raft leader asks a follower to
// take over. The request promises nothing, so it must be sent without waiting for the disk.
//
// RawNode.TransferLeader does not fit: it waits until the follower has entries that are stuck behind this disk, and
// drops proposals meanwhile. Its last step alone, MsgTimeoutNow, just starts an election, which is always safe.
func (v *Voter) Saving(took time.Duration) []Out {
	w, lease := &v.disk, min(v.table.Lease, v.shortestLease())
	w.saves = slices.DeleteFunc(w.saves, func(s save) bool { return s.took <= took || w.ticks >= s.until })
	w.saves = append(w.saves, save{took, w.ticks + int64(lease/v.Pace())})
	if !v.leads() || took < v.slowSave() || w.ticks < w.nextTransfer {
		return nil
	}
	maxSave := took / clearlyBetter
	if w.slowInARow >= lastingSaves {
		maxSave = max(maxSave, v.slowSave())
	}
	return v.offerLeadership(maxSave, 0)
}

// Saved reports how long a save has taken.
func (v *Voter) Saved(took time.Duration) {
	v.disk.slowInARow++
	if took < v.slowSave() {
		v.disk.slowInARow = 0
	}
}

// slowSave is the longest acceptable save. A renewal can wait for two saves, and has a third of the lease before the
// holder's command gets SIGTERM.
func (v *Voter) slowSave() time.Duration { return min(v.table.Lease, v.shortestLease()) / 8 }

func (w *diskWatch) slowerThan(limit time.Duration) bool {
	return slices.ContainsFunc(w.saves, func(s save) bool { return s.took > limit && w.ticks < s.until })
}
