package lead

import (
	"cmp"
	"time"
)

// Lease is the side of a node that wants a lead or has it: what it believes, and when it asks. It never compares its clock with another's.
type Lease struct {
	Lead, Node string
	Wait       time.Duration // lets others take a free lead first for so long
	Random     func() uint64
	Terms      Terms
	Fence      bool // the holder fences its predecessors, and then calls Fenced

	number     uint64 // this attempt's; a new one after each loss
	fenced     uint64 // the last attempt for which Fenced was called
	term       uint64
	stamp      int64
	until      time.Duration
	next       time.Duration // when to ask again
	rest       time.Duration // until when others go first
	heard      time.Duration // when a voter answered last; 0: none has
	length     time.Duration // as the voters told; 0: they have not
	deaf       bool          // the last claim let others go first because no voter had answered
	unanswered int           // claims since the last answer
}

// Retrying reports whether the latest claim follows one that got no answer.
func (l *Lease) Retrying() bool { return l.unanswered > 1 }

// Held is a lead that its holder has.
type Held struct {
	Number, Term uint64
	Stamp        int64         // when this renewal was asked for
	Until        time.Duration // when it ends if no other comes
	Lease        time.Duration
}

// Holds says whether the node has the lead at that moment.
func (l *Lease) Holds(now time.Duration) bool { return l.term > 0 && now < l.until }

// Held is what the node has; its zero value when it has nothing.
func (l *Lease) Held(now time.Duration) Held {
	if !l.Holds(now) {
		return Held{}
	}
	return Held{l.number, l.term, l.stamp, l.until, l.length}
}

// Resume goes on from what an earlier process of this node's had, on the same run of the machine.
func (l *Lease) Resume(now time.Duration, h Held) {
	if h.Number != 0 && h.Term != 0 && now < h.Until && h.Until <= now+MaxLease {
		l.number, l.term, l.stamp, l.until, l.next, l.length = h.Number, h.Term, h.Stamp, h.Until, now, h.Lease
	}
}

// Next is when Tick has something to do.
func (l *Lease) Next() time.Duration {
	if l.term > 0 {
		return min(l.next, l.until)
	}
	return l.next
}

// Hurry has a lease that is held renewed now, together with others of its node.
func (l *Lease) Hurry(now time.Duration) {
	if l.Holds(now) {
		l.next = now
	}
}

// Rest has a lead that was given back asked for again no sooner than then.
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
	wait := l.Wait
	if l.deaf = !l.hears(now); l.deaf { // it would have the lead without knowing it, so others go first
		wait = min(wait+l.lease(), MaxLease)
	}
	return append(claims, Claim{
		Lead: l.Lead, Node: l.Node, Number: l.number, Term: l.term, Stamp: int64(now), Wait: wait, Seen: l.stamp,
		Terms: l.Terms, Deaf: l.deaf, Fencing: l.Fencing(),
	})
}

// hears says whether a voter has answered lately. One that is there answers each quarter of a lease.
func (l *Lease) hears(now time.Duration) bool { return l.heard > 0 && now-l.heard < l.lease()/2 }

func (l *Lease) lease() time.Duration {
	return cmp.Or(l.length, l.Terms.Lease, DefaultLease)
}

// Give ends the lease here and now, in favour of to if somebody is to have it first. Call it when the work has ended; the claim is to be sent until it was answered.
func (l *Lease) Give(to string) Claim {
	c := Claim{Lead: l.Lead, Node: l.Node, Number: l.number, Stamp: int64(l.until), Free: true, To: to, End: Expired}
	l.drop(0)
	return c
}

func (l *Lease) drop(next time.Duration) {
	l.number = 0
	l.term, l.stamp, l.until, l.next = 0, 0, 0, next
}

// Told takes an answer of any voter.
func (l *Lease) Told(now time.Duration, a Answer) {
	if a.Lease < MinOwnLease || a.Lease > MaxLease {
		return
	}
	l.heard, l.unanswered = now, 0
	if l.number == 0 || a.Row.Number != l.number {
		if l.term > 0 && a.Row.Term > l.term {
			l.drop(now) // somebody else has it
		}
		if l.term == 0 {
			l.length = cmp.Or(l.Terms.Lease, a.Lease)
			if l.deaf {
				l.next = l.rest // it need not let others go first any more
				return
			}
			// A little chance keeps those who wait from asking in the same moment.
			l.next = max(l.rest, now+min(max(a.Left, 0), l.length/4)+time.Duration(l.Random()%uint64(l.length/200)))
		}
		return
	}
	from := time.Duration(a.Row.Stamp)
	if l.term = a.Row.Term; a.Row.Stamp < l.stamp {
		return
	}
	l.length = a.Lease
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
