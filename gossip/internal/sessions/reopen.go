package sessions

import "time"

// Opening an open session gives it a new epoch, which the server stores. After a crash that loses this epoch, the
// session would be released with the old one, which frees nothing. No keepalive reports that, as it does a lost first
// open. So a new epoch does not wait for the next batch.

// reopenGap is the least time between two such early batches.
const reopenGap = 20 * time.Millisecond

type reopens struct {
	waiting bool      // a session has a new epoch that only this process knows
	next    time.Time // the earliest time for the next batch
}

// hastenReopens has new epochs replicated, or saved if there is no replica. It returns when to call it again.
func (k *Manager) hastenReopens(now time.Time) time.Time {
	if !k.reopens.waiting {
		return time.Time{}
	}
	if now.Before(k.reopens.next) {
		return k.reopens.next
	}
	k.reopens = reopens{next: now.Add(reopenGap)}
	if len(k.view.Up) > 1 {
		k.replication.sendBy(now)
	} else if s := k.store.Load(); s != nil {
		s.commitNow()
	}
	return time.Time{}
}
