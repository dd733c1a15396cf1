package peers

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"heartbeat/membership"
)

// PeerTable holds what this node knows about its peers beyond memberlist's events. It mirrors the names in memberlist's
// table in order to bound it, because memberlist accepts every alive message. places.go has the lookups by address.
type PeerTable struct {
	Departed Tombstones // has a lock of its own

	limit  int
	linger func(held int) time.Duration // how long memberlist may keep a member that is gone

	mu         sync.Mutex
	entries    entries   // guarded by mu
	held       int       // guarded by mu; entries that are not gone
	swept      time.Time // guarded by mu; when a full table was last searched for room
	denied     uint64    // guarded by mu
	deniedName string    // guarded by mu; the last name that found no room
	deniedAt   time.Time // guarded by mu
	forgotten  int       // guarded by mu; entries that wait for a sweep after Forget
	reborn     uint64    // guarded by mu; counts changes of any member's life
	byAddr     []*entry  // guarded by mu; the other members that are held, sorted by address
	plain      int       // guarded by mu; those of them that are plain memberlists and not in doubt
	vouches              // has a lock of its own, which is taken last

	arrivals  recentNames // guarded by mu; members with a new process
	earlyDead recentNames // guarded by mu; declared failed while they were not held
}

// NewPeerTable returns an empty table for up to limit members. linger returns how long memberlist may keep a member
// that is gone, given the number of live ones.
func NewPeerTable(limit int, linger func(held int) time.Duration) *PeerTable {
	return &PeerTable{limit: limit, linger: linger}
}

// sweepEvery bounds how often a full table is searched for room, since anyone
// can send alive messages of new names.
const sweepEvery = time.Second

// Admit reports whether memberlist may add the named member, and reserves room for it, because an alive message at
// incarnation 0 enters memberlist's table without an event.
func (b *PeerTable) Admit(name string, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil {
		if !e.held() {
			e.edit().since = stampOf(now)
		}
		return true
	}
	if len(b.entries) >= b.limit || b.forgotten > 0 {
		b.sweepLocked(now)
	}
	if len(b.entries) >= b.limit {
		b.denied++
		b.deniedName, b.deniedAt = name, now
		return false
	}
	b.entries.add(name, now)
	return true
}

func (b *PeerTable) sweepLocked(now time.Time) {
	if now.Sub(b.swept) < sweepEvery {
		return
	}
	b.swept = now
	linger, full := b.linger(b.held), len(b.entries) >= b.limit
	b.forgotten = 0
	b.entries = slices.DeleteFunc(b.entries, func(e *entry) bool {
		t := e.troubles()
		forgotten := t.gone != nil && t.gone.forgotten
		expired := !e.held() && t.since.age(now) > linger && (full || forgotten)
		if forgotten && !expired {
			b.forgotten++
		}
		return expired
	})
}

// Forget drops a member that the view no longer has, once memberlist cannot have it either.
func (b *PeerTable) Forget(name string, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := b.entries.get(name); {
	case e == nil || e.troubles().gone == nil:
	case e.troubles().since.age(now) > b.linger(b.held):
		b.entries.remove(name)
	default:
		e.edit().gone.forgotten = true
		b.forgotten++
	}
}

// LastRefused returns the last name that found no room, and when; zero values if there was none.
func (b *PeerTable) LastRefused() (name string, at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.deniedName, b.deniedAt
}

// Joined records that memberlist now considers the member alive. It returns when the member had failed, or zero.
func (b *PeerTable) Joined(name string, addr netip.AddrPort) (failed time.Time) {
	returns := b.Departed.Get(name).Failed
	b.Departed.Remove(name)
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	if e == nil { // memberlist added it without calling NotifyAlive
		e = b.entries.add(name, time.Now())
	}
	if !e.held() {
		b.held++
	}
	b.unlistLocked(e)
	// The tap is ahead of memberlist. Keep what it has seen of this run, which only an alive message identifies.
	t := e.edit()
	if e.aliveAt <= t.endedAt || e.addr != addr {
		e.aliveAt, e.toldAt, t.rumour = 0, 0, rumour{}
	}
	if t.gone != nil {
		failed = t.gone.failedAt
	}
	e.addr, t.since, t.gone, t.endedAt = addr, 0, nil, 0
	e.trips = roundTrips{}
	if returns {
		t.returned = stampOf(time.Now())
	}
	if *t == (trouble{}) {
		e.trouble = nil
	}
	return failed
}

// Settle records whether a newly joined peer is a heartbeat node, and indexes it by its address.
func (b *PeerTable) Settle(name string, agent bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil {
		b.unlistLocked(e)
		e.agent, e.plain, e.doubted = agent, !agent, false
		b.listLocked(e)
	}
}

// Live records which process of the member is running.
func (b *PeerTable) Live(name string, life uint32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil && e.life != life {
		e.life = life
		b.reborn++
		if now := time.Now(); e.troubles().returned.age(now) > time.Second { // a return has its own stamp
			b.arrivals.add(name, now)
		}
	}
}

// SetAcceptsWatch notes whether the member accepts a connection that stays open.
func (b *PeerTable) SetAcceptsWatch(name string, accepts bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil {
		e.watch = accepts
	}
}

// AcceptsWatch returns what SetAcceptsWatch noted.
func (b *PeerTable) AcceptsWatch(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	return e != nil && e.watch
}

// Reborn counts changes of any member's process. While it is unchanged, so is the result of Lives for known members.
func (b *PeerTable) Reborn() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reborn
}

// Lives returns which processes of the members ran last, by name; 0 when that is not known.
func (b *PeerTable) Lives(names []string) map[string]uint32 {
	b.mu.Lock()
	defer b.mu.Unlock()
	lives := make(map[string]uint32, len(names))
	for _, name := range names {
		if e := b.entries.get(name); e != nil {
			lives[name] = e.life
		}
	}
	return lives
}

// AgentAt reports whether a current or former heartbeat member has that address.
func (b *PeerTable) AgentAt(addr netip.AddrPort) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range b.entries {
		if e.agent && PlainAddr(e.addr) == PlainAddr(addr) {
			return true
		}
	}
	return false
}

// Moved notes that the member is at another address from now on.
func (b *PeerTable) Moved(name string, addr netip.AddrPort) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil {
		e.addr = addr
	}
}

// Incarnation is the highest one at which the member said that it is alive.
func (b *PeerTable) Incarnation(name string) uint32 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil {
		return e.aliveAt
	}
	return 0
}

// PlainAt reports whether the address has, or had, only plain memberlist members.
func (b *PeerTable) PlainAt(addr netip.AddrPort) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	plain := false
	for _, e := range b.entries {
		if PlainAddr(e.addr) == PlainAddr(addr) {
			if e.agent {
				return false
			}
			plain = plain || e.plain
		}
	}
	return plain
}

// Gone records that memberlist has removed the member. It returns whether the member failed or left, and the
// incarnation, or 0 if that is unknown.
//
// If the tap saw no gossip, the member left. memberlist then learned of it in a state exchange, where only a leave is
// final: it turns a failure into a suspicion.
func (b *PeerTable) Gone(name string, now time.Time) (why membership.State, incarnation uint32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	if e == nil {
		return membership.Left, 0
	}
	if e.held() {
		b.held--
	}
	t := e.edit()
	t.since = stampOf(now)
	e.trips = roundTrips{}
	b.unlistLocked(e)
	was := t.rumour
	t.rumour = rumour{endedAt: max(e.aliveAt, was.suspectAt, was.deadAt), quorumAt: was.quorumAt}
	e.aliveAt, e.toldAt = 0, 0
	defer func() {
		if why == membership.Failed {
			t.gone = &departure{failedAt: now}
		} else {
			t.gone = &departure{leftAt: now}
		}
	}()
	switch {
	case was.suspected && (was.suspectAt > was.deadAt || !was.left):
		return membership.Failed, max(was.suspectAt, was.deadAt)
	case was.dead && !was.left:
		return membership.Failed, was.deadAt
	case !was.left && was.rejected:
		return membership.Failed, t.endedAt
	case !was.left && was.refuted.age(now) < handoffTime:
		return membership.Failed, was.refutedAt
	case !was.left && b.earlyDead.within(name, handoffTime, now):
		return membership.Failed, t.endedAt
	}
	return membership.Left, was.deadAt
}

// Size returns how many names may be in memberlist's table.
func (b *PeerTable) Size() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.entries)
}

// Holds reports whether memberlist lists the member as alive or suspect.
func (b *PeerTable) Holds(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	return e != nil && e.held()
}

// Held returns how many members memberlist lists as alive or suspect, including this node.
func (b *PeerTable) Held() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.held
}

// Refused counts the names that found no room.
func (b *PeerTable) Refused() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.denied
}
