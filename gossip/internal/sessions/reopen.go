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

// hastenReopens has new epochs replicated and saved. It returns when to call it again.
func (k *Manager) hastenReopens(now time.Time) time.Time {
	if !k.reopens.waiting {
		return time.Time{}
	}
	if now.Before(k.reopens.next) {
		return k.reopens.next
	}
	k.reopens = reopens{next: now.Add(reopenGap)}
	k.replication.sendBy(now)
	if s := k.store.Load(); s != nil {
		if _, err := s.status(); err == nil { // a full disk keeps its pause, because each retry rewrites the file
			s.commitNow()
		}
	}
	return time.Time{}
}
