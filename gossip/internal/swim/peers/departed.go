package peers

import (
	"cmp"
	"net/netip"
	"sync"
	"time"

	"heartbeat/membership"
)

const (
	maxTombstones   = 4096
	MaxRevivalPings = 16 // in progress
)

// Tombstone names a process that has failed or left, or was forced out or pruned.
type Tombstone struct {
	Life     uint32             // 0 if only the member is known to be gone
	Failed   bool               // it may only be cut off
	Addr     netip.AddrPort     // a process that moves leaves only its old address; zero if unknown
	Answered time.Time          // the tombstone is void for a while, and records do not renew it
	Restored *membership.Member // as saved by this node's last run, if the tombstone is from there

	// Another process of the member, which a peer lists as alive, and when it did not answer.
	Silent   uint32
	SilentAt time.Time
}

// Tombstones is safe for use under memberlist's lock. Its zero value is ready.
type Tombstones struct {
	mu      sync.Mutex
	of      map[string]*Tombstone // pointers keep the map's spare capacity cheap
	pinging map[string]bool
}

// Get returns the zero value if there is no tombstone.
func (t *Tombstones) Get(name string) Tombstone {
	t.mu.Lock()
	defer t.mu.Unlock()
	if stone := t.of[name]; stone != nil {
		return *stone
	}
	return Tombstone{}
}

// Has reports whether the member has a tombstone.
func (t *Tombstones) Has(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, found := t.of[name]
	return found
}

// Left returns the processes that have not merely failed, by member.
func (t *Tombstones) Left() map[string]uint32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	lives := map[string]uint32{}
	for name, stone := range t.of {
		if !stone.Failed && stone.Life != 0 {
			lives[name] = stone.Life
		}
	}
	return lives
}

// Add keeps an existing tombstone, which is removed when its member joins or leaves again. Only a departure
// replaces a failure.
func (t *Tombstones) Add(name string, stone Tombstone) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old, exists := t.of[name]
	if !exists {
		old = new(Tombstone)
	}
	stone.Life = cmp.Or(stone.Life, old.Life)
	replaces := old.Life == 0 || old.Failed && !stone.Failed
	if exists && stone.Life == 0 || !replaces {
		return
	}
	if t.of == nil || len(t.of) >= maxTombstones { // state exchanges restore those that still have a record
		t.of = make(map[string]*Tombstone)
	}
	t.of[name] = new(stone)
}

// Remove forgets a tombstone.
func (t *Tombstones) Remove(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.of, name)
}

// Revive records that the member has answered a ping.
func (t *Tombstones) Revive(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if stone, ok := t.of[name]; ok {
		stone.Answered = time.Now()
	}
}

// NoteSilent records that another process of the member has not answered a ping.
func (t *Tombstones) NoteSilent(name string, life uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if stone, ok := t.of[name]; ok {
		stone.Silent, stone.SilentAt = life, time.Now()
	}
}

// BeginPing reports whether the member may be pinged now. If so, EndPing must follow.
func (t *Tombstones) BeginPing(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pinging[name] || len(t.pinging) >= MaxRevivalPings {
		return false
	}
	if t.pinging == nil {
		t.pinging = make(map[string]bool)
	}
	t.pinging[name] = true
	return true
}

// EndPing ends what BeginPing has permitted.
func (t *Tombstones) EndPing(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.pinging, name)
}

// Unguarded reports whether memberlist, which remembers a member that is gone for that long, may accept an outdated
// alive message about it. It is false once the tap has seen a newer incarnation.
func (b *PeerTable) Unguarded(name string, remembered time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	if e == nil {
		return true
	}
	t := e.troubles()
	if t.gone == nil {
		return !e.held()
	}
	newer := t.endedAt > 0 && e.aliveAt > t.endedAt
	return !newer && min(time.Since(t.gone.leftAt), time.Since(t.gone.failedAt)) >= remembered
}

// Current reports whether the process at that address has been listed without a failure for that long.
func (b *PeerTable) Current(addr netip.AddrPort, period time.Duration) bool {
	name, now := b.NameAt(addr), time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	if e == nil || !e.held() {
		return false
	}
	t := e.troubles()
	if t.suspected || e.doubted || t.refuted.age(now) < time.Second {
		return false // it may have restarted, and memberlist has yet to report the new process
	}
	return t.returned.age(now) >= period && !b.arrivals.within(name, period, now)
}
