package lead

import (
	"cmp"
	"time"
)

// Lease is the state of a candidate or leader: whether it holds the lead, and when to send its next claim. It never
// compares its clock with another node's.
type Lease struct {
	Lead, Node string
	Wait       time.Duration // extra delay before it acquires a free lead
	Random     func() uint64
	Terms      Terms
	Fence      bool // the holder fences its predecessors, and then calls Fenced

	number     uint64 // identifies this attempt; changes after each loss
	fenced     uint64 // the last attempt for which Fenced was called
	term       uint64
	stamp      int64
	until      time.Duration
	next       time.Duration // when to ask again
	rest       time.Duration // no claims are sent before this time
	heard      time.Duration // when a voter last responded; 0: never
	length     time.Duration // the lease length that the voters reported; 0: unknown
	deaf       bool          // the last claim added a delay because no voter had responded
	unanswered int           // claims since the last answer

	renewing time.Duration // when the pending renewal was first requested; 0: none is
	late     int           // rises with each late renewal, and falls with each timely one
	timed    int64         // the stamp of the newest claim that was answered
	distant  bool          // that answer was late
}

// lateAfter is how long a renewal may take. A virtual IP under a lease of 3 s lapses just above it.
func lateAfter(lease time.Duration) time.Duration { return max(lease*23/100, 350*time.Millisecond) }

// A holder is slow after three late renewals in a row, or if they keep recurring. One stall is not enough.
const (
	latePenalty = 2
	lateLimit   = 3 * latePenalty
)

// timeAnswer notes the round trip of a claim. Of the answers to one claim, the fastest counts.
func (l *Lease) timeAnswer(now time.Duration, stamp int64) {
	if sent := time.Duration(stamp); stamp > l.timed && sent <= now {
		l.timed, l.distant = stamp, now-sent > lateAfter(l.lease())
	}
}

// timeRenewal notes how long a renewal took, including the claims that were lost.
func (l *Lease) timeRenewal(now time.Duration) {
	switch {
	case l.renewing == 0:
	case now-l.renewing > lateAfter(l.length):
		l.late = min(l.late+latePenalty, lateLimit)
	default:
		l.late = max(l.late-1, 0)
	}
	l.renewing = 0
}

// Retrying reports whether the latest claim follows one that got no answer.
func (l *Lease) Retrying() bool { return l.unanswered > 1 }

// Held describes a lease that this node holds.
type Held struct {
	Number, Term uint64
	Stamp        int64         // when this renewal was requested
	Until        time.Duration // when it expires unless it is renewed
	Lease        time.Duration
}

// Holds reports whether the node holds the lead at now.
func (l *Lease) Holds(now time.Duration) bool { return l.term > 0 && now < l.until }

// Held returns the current lease, or the zero value if the node does not hold the lead.
func (l *Lease) Held(now time.Duration) Held {
	if !l.Holds(now) {
		return Held{}
	}
	return Held{l.number, l.term, l.stamp, l.until, l.length}
}

// Resume continues a lease that an earlier process of this node held since the host last booted. Without a term, h
// only gives the first attempt its number, which must be new.
func (l *Lease) Resume(now time.Duration, h Held) {
	if h.Term == 0 {
		l.number = h.Number
	}
	if h.Number != 0 && h.Term != 0 && now < h.Until && h.Until <= now+MaxLease {
		l.number, l.term, l.stamp, l.until, l.next, l.length = h.Number, h.Term, h.Stamp, h.Until, now, h.Lease
	}
}

// Attempt returns the number of the current attempt, or 0 between attempts.
func (l *Lease) Attempt() uint64 { return l.number }

// Waiting reports whether an attempt has begun, and is not known to have been granted.
func (l *Lease) Waiting() bool { return l.number != 0 && l.term == 0 }

// Next returns when to call Tick.
func (l *Lease) Next() time.Duration {
	if l.term > 0 {
		return min(l.next, l.until)
	}
	return l.next
}

// Hurry makes a held lease due for renewal now, so that it can be batched with the node's other leases.
func (l *Lease) Hurry(now time.Duration) {
	if l.Holds(now) {
		l.next = now
	}
}

// Rest delays the next claim for a released lead until the given time.
func (l *Lease) Rest(until time.Duration) { l.rest, l.next = until, until }

// Tick returns the claims that are due.
func (l *Lease) Tick(now time.Duration) (claims []Claim) {
	if l.term > 0 && now >= l.until {
		claims = append(claims, l.Give(""))
	}
	if now < l.next {
		return claims
	}
	if l.number == 0 {
		l.number = l.Random() | 1
	}
	l.next = now + l.lease()/20
	l.unanswered++
	wait, slow := l.Wait, l.distant
	if l.term > 0 {
		l.renewing, slow = cmp.Or(l.renewing, now), l.late == lateLimit
	}
	if l.deaf = !l.hears(now); l.deaf || slow { // it might learn of a grant too late, so other candidates go first
		wait = min(wait+l.lease(), MaxLease)
	}
	return append(claims, Claim{
		Lead: l.Lead, Node: l.Node, Number: l.number, Term: l.term, Stamp: int64(now), Wait: wait, Seen: l.stamp,
		Terms: l.Terms, Deaf: l.deaf, Fencing: l.Fencing(), Slow: slow,
	})
}

// hears reports whether a voter has responded recently. A reachable one responds every quarter of a lease.
func (l *Lease) hears(now time.Duration) bool { return l.heard > 0 && now-l.heard < l.lease()/2 }

func (l *Lease) lease() time.Duration {
	return cmp.Or(l.length, l.Terms.Lease, DefaultLease)
}

// Give ends the lease locally at once, and returns the claim that releases it, in favor of to if that is not empty.
// Call it after the work has stopped, and resend the claim until a voter responds.
func (l *Lease) Give(to string) Claim {
	c := Claim{Lead: l.Lead, Node: l.Node, Number: l.number, Stamp: int64(l.until), Free: true, To: to, End: Expired}
	l.drop(0)
	return c
}

func (l *Lease) drop(next time.Duration) {
	l.number = 0
	l.renewing, l.late = 0, 0
	l.term, l.stamp, l.until, l.next = 0, 0, 0, next
}

// Told handles a response from any voter.
func (l *Lease) Told(now time.Duration, a Answer) {
	if a.Lease < MinOwnLease || a.Lease > MaxLease {
		return
	}
	l.heard, l.unanswered = now, 0
	if l.number == 0 || a.Row.Number != l.number {
		if l.term > 0 && a.Row.Term > l.term {
			l.drop(now) // another node is the leader
		}
		if l.term == 0 {
			l.length = cmp.Or(l.Terms.Lease, a.Lease)
			l.timeAnswer(now, a.Stamp)
			if l.deaf {
				l.next = l.rest // the extra delay no longer applies
				return
			}
			// Jitter keeps the candidates from asking at the same moment.
			l.next = max(l.rest, now+min(max(a.Left, 0), l.length/4)+time.Duration(l.Random()%uint64(l.length/200)))
		}
		return
	}
	if a.Row.Term < l.term { // of a restored group, which granted this attempt before another did: tokens must not fall
		return
	}
	from := time.Duration(a.Row.Stamp)
	if l.term = a.Row.Term; a.Row.Stamp < l.stamp {
		return
	}
	l.length = a.Lease
	if a.Row.Stamp > l.stamp {
		l.timeAnswer(now, a.Row.Stamp)
		l.timeRenewal(now)
	}
	if until := from + own(l.length); until > l.until || a.Row.Stamp > l.stamp { // a shortened lease keeps the earlier end
		l.stamp, l.until, l.next = a.Row.Stamp, max(until, l.until), from+renewAfter(l.length)
	}
}

// renewAfter leaves a short lease more of its time for a Raft election.
func renewAfter(lease time.Duration) time.Duration {
	if lease <= MinLease {
		return lease / 5
	}
	return lease / 3
}
