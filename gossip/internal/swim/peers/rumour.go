package peers

import (
	"net/netip"
	"time"
)

// rumour is the gossip seen about a member since it last joined. It explains why memberlist reports the member gone.
// Messages that memberlist ignores must not count: those about an earlier run, which echo for seconds, and those from
// another node with the same name.
type rumour struct {
	suspectAt uint32 // incarnation of the newest suspicion, when suspected
	deadAt    uint32 // incarnation of the newest dead message, when dead or left
	endedAt   uint32 // highest incarnation of the life that ended, while gone
	quorumAt  uint32 // incarnation at which a quorum found it unreachable; 0 = none
	suspected bool
	dead      bool // somebody declared it failed
	left      bool // it said itself that it leaves
	rejected  bool // the owner rejected one of its alive messages, so memberlist may have ignored a refutation

	// The tap sees a refutation before memberlist does, whose suspicion timer can fire in between.
	refutedAt uint32 // incarnation of that suspicion
	refuted   stamp

	latest *refutation // nil while the member is at its first incarnation
}

// handoffTime bounds how long a message waits in memberlist's queue on an overloaded node.
const handoffTime = 10 * time.Second

// Alive records an alive message that memberlist would accept, and reports whether it may be the member's own. It is
// not if memberlist has the name at another address, or has no room for it. If memberlist finds room after all, it
// gossips the message, and the tap sees it again.
func (b *PeerTable) Alive(name string, incarnation uint32, addr netip.AddrPort) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	switch {
	case e == nil:
		return len(b.entries) < b.limit
	case e.held() && addr != e.addr:
		return false
	case addr == e.addr && incarnation <= e.aliveAt:
		return true
	}
	e.aliveAt, e.addr = incarnation, addr
	t := e.trouble
	if t == nil {
		return true
	}
	if t.suspectAt < incarnation {
		if t.suspected {
			t.refuted, t.refutedAt = stampOf(time.Now()), t.suspectAt
		}
		t.suspected, t.suspectAt = false, 0
	}
	if t.deadAt < incarnation {
		t.dead, t.left, t.deadAt = false, false, 0
	}
	return true
}

// Untold reports whether the core has yet to learn that the member is alive at that incarnation, and marks it as told.
// Gossip repeats each alive message dozens of times, and the echoes would crowd accusations out of the inbox.
func (b *PeerTable) Untold(name string, incarnation uint32) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	if e == nil || !e.held() {
		return true
	}
	untold := incarnation > e.toldAt
	e.toldAt = max(e.toldAt, incarnation)
	return untold
}

// Retell makes the member's next alive message go to the core again. Either the inbox was full, or a memberlist event
// was queued after the last one, which has no incarnation and may reset the core's.
func (b *PeerTable) Retell(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil {
		e.toldAt = 0
	}
}

// Suspect notes a suspicion.
func (b *PeerTable) Suspect(name string, incarnation uint32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil && e.concerns(incarnation) {
		t := e.edit()
		t.suspected, t.suspectAt = true, max(t.suspectAt, incarnation)
	}
}

// Rejected notes that a member's alive message may not have reached memberlist, so that it leaves only by its own word.
func (b *PeerTable) Rejected(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil && e.held() {
		e.edit().rejected = true
	}
}

// Accused reports whether the member has an unrefuted suspicion.
func (b *PeerTable) Accused(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	return e != nil && e.troubles().suspected
}

// SetConfirmed notes the incarnation at which a quorum found the member unreachable; 0 clears it.
func (b *PeerTable) SetConfirmed(name string, incarnation uint32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil && e.troubles().quorumAt != incarnation {
		e.edit().quorumAt = incarnation
	}
}

// Confirmed reports whether a quorum found the member unreachable at that incarnation.
func (b *PeerTable) Confirmed(name string, incarnation uint32) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	return e != nil && incarnation != 0 && e.troubles().quorumAt == incarnation
}

// RefutedWithin reports whether the member has refuted a suspicion in that time.
func (b *PeerTable) RefutedWithin(name string, d time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	return e != nil && e.troubles().refuted.age(time.Now()) < d
}

// Dead notes a dead message, by which the member leaves or somebody else
// declares it failed. It says whether the name is known.
func (b *PeerTable) Dead(name string, incarnation uint32, leaves bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	if held := e != nil && e.held(); !held && !leaves { // it can join while this message waits in memberlist's queue
		b.earlyDead.add(name, time.Now())
	}
	if e == nil || !e.concerns(incarnation) {
		return e != nil
	}
	switch t := e.edit(); {
	case !t.dead && !t.left, incarnation > t.deadAt:
		t.deadAt, t.dead, t.left = incarnation, !leaves, leaves
	case incarnation == t.deadAt:
		t.left = t.left || leaves
	}
	return true
}

// concerns reports whether a message at that incarnation is about the member's current run. memberlist ignores others.
func (e *entry) concerns(incarnation uint32) bool {
	return incarnation >= e.aliveAt && (e.held() || incarnation > e.troubles().endedAt)
}

// Disputed reports whether the member is gone here, and an alive claim at that incarnation is too low to revive it.
// incarnation is 0 if it is unknown.
func (b *PeerTable) Disputed(name string, incarnation uint32) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	return e != nil && e.troubles().endedAt > 0 && incarnation <= e.troubles().endedAt
}

// Farewell returns the incarnation at which a member left, if an accusation at the given incarnation refers to that run
// and no accuser was reminded within between. A later run can reuse the incarnation, but only after memberlist has
// forgotten the earlier one, which takes at least remembered.
func (b *PeerTable) Farewell(name string, incarnation uint32, now time.Time, remembered, between time.Duration) (uint32, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	if e == nil {
		return 0, false
	}
	t := e.troubles()
	if t.gone == nil || now.Sub(t.gone.leftAt) >= remembered || now.Sub(t.gone.remindedAt) < between {
		return 0, false
	}
	left := t.endedAt
	if t.left { // otherwise deadAt is the failure of a later run
		left = max(left, t.deadAt)
	}
	if left == 0 || incarnation > left {
		return 0, false
	}
	t.gone.remindedAt = now
	return left, true
}
