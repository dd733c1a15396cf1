package board

import "time"

// Repair decides when boards that differ from somebody else's are worth an exchange. Most differences pass by themselves: gossip is on its way.
type Repair struct {
	Quiet   time.Duration // gossip about a change has reached everybody after that
	Spacing time.Duration // least time between two exchanges; it doubles while they change nothing here

	sum     uint32
	settled time.Time // when gossip about the last change has reached everybody
	apart   time.Time // the first difference since the last agreement or exchange; zero: none
	next    time.Time // none begins before
	vain    int       // exchanges in a row that have changed nothing here

	urgentFrom, urgentUntil time.Time // see Hurry
}

const (
	// patience is after how many times Quiet boards that change all the time are exchanged, too.
	patience = 5
	maxVain  = 6
)

// Note takes the sum of this node's boards as it is now, and whether boards have changed, or only who is up: most know that already when a node hears of it.
func (r *Repair) Note(sum uint32, boards bool, now time.Time) {
	if sum == r.sum {
		return
	}
	r.sum, r.vain, r.settled = sum, 0, now.Add(r.Quiet/4)
	if boards {
		r.settled = now.Add(r.Quiet)
	}
}

// Settled is when gossip about the last change has reached everybody.
func (r *Repair) Settled() time.Time { return r.settled }

// Hurry makes exchanges stop waiting for gossip about boards until that time. They still wait for views to agree.
func (r *Repair) Hurry(now, until time.Time) {
	r.urgentFrom, r.urgentUntil = now.Add(r.Quiet/4), until
}

func (r *Repair) waitsForGossip(now time.Time) bool {
	if now.After(r.urgentFrom) && now.Before(r.urgentUntil) {
		return false
	}
	return now.Before(r.settled) && now.Sub(r.apart) < patience*r.Quiet
}

// Compare takes the sum that somebody else has told, and says whether to exchange boards with him now.
func (r *Repair) Compare(theirs uint32, now time.Time) bool {
	if theirs == r.sum {
		r.apart, r.vain = time.Time{}, 0
		return false
	}
	if r.apart.IsZero() {
		r.apart = now
	}
	if now.Before(r.next) || r.waitsForGossip(now) {
		return false
	}
	r.apart, r.next = now, now.Add(r.Spacing<<r.vain)
	r.vain = min(r.vain+1, maxVain)
	return true
}
