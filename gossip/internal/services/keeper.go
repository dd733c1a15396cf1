// Package services maintains a node's catalog of service instances. Package service decides which instances get
// traffic; this package adds the clock, the goroutine, and direct probes of instances whose agent is unreachable.
//
// The agent runs health checks and posts their results as gossiped entries. Instances get an entry each while there is
// room, and otherwise share compressed pages. Each node joins all entries with its view in service.Find. It probes an
// instance itself only while no agent can vouch for it, or hosts have just died.
package services

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/services/service"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Seen is who serves as the node saw it at one moment. It is never changed.
type Seen struct {
	*service.List
	Frozen  time.Time // when the node lost sight of most members; zero: it has not
	Changes uint64    // how many events the node had told
	// Incomplete: the node had joined others just then, and may not have had all that they tell.
	Incomplete bool

	shortages map[string]shortage // by service
}

// Catalog keeps the list of who serves. Where no member tells of a service there is no goroutine for it, and what it
// takes otherwise ends when nobody has to be asked and nothing changes. Its methods are safe for concurrent use.
type Catalog struct {
	node    component.Host
	kind    uint8 // of slots about services
	publish func([]service.Change) uint64
	worker  *wait.Worker
	asks    asks
	sweeper sweeper

	handshakes handshakes
	references references
	networks   []netip.Prefix

	mu        sync.Mutex                    // held while the node is asked for its view
	slots     *boards.Snapshot              // guarded by mu, as all below: that of which the list is made
	version   uint64                        // of the view of which it is made
	members   map[string]*membership.Member // looked up in a view of that version, without their tags; nil: not known there
	answers   int                           // how many answers and references had changed by then
	shown     *Seen
	syncing   bool      // the gossiped state was incomplete then
	probedBy  time.Time // when a node that has just joined stops waiting for its first probes
	residents residents
	read      []readBoard       // by owner
	changes   map[string]uint64 // told so far, by service
}

// readBoard is what a board says of services.
type readBoard struct {
	owner  string
	shown  []board.Shown // which was read
	bodies []readBody
	slots  []service.Slot // one for each instance ID
}

// readBody is a slot that was read.
type readBody struct {
	raw       []byte
	instances []service.Body // none if this node cannot read it
}

// maxCounted bounds the services whose changes are counted by name.
const maxCounted = 200

// Beyond is the name under which the changes of all services are counted that are beyond those.
const Beyond = "_others"

// step updates the list and probes the instances for which nobody can vouch.
func (k *Catalog) step(ctx context.Context) (pause time.Duration, idle bool) {
	began := time.Now()
	list := k.Now()
	k.ask(time.Now())
	k.followRoutes()
	k.exchangeReferences(list.List, time.Now())
	wait.For(ctx, min(10*time.Since(began), time.Second)) // so that a storm of changes does not take a whole core
	if len(list.Ask) > 0 || list.Unreferenced {
		wait.For(ctx, askTick/5) // results that arrive together make one new list
		return askTick * 4 / 5, false
	}
	if list.Expires.IsZero() {
		return askEvery, true
	}
	return time.Until(list.Expires), false
}

// Now brings the list up to date, tells what has changed, and returns it.
func (k *Catalog) Now() *Seen {
	k.mu.Lock()
	defer k.mu.Unlock()
	view, slots, answers := k.node.View(), k.node.Slots(), k.asks.turns()+k.references.changes()
	before, incomplete := k.shown, k.node.Incomplete()
	now := time.Now()
	fresh := before.Expires.IsZero() || now.Before(before.Expires)
	if fresh && k.slots == slots && k.version == view.Version() && k.answers == answers && k.syncing == incomplete {
		return before
	}
	if k.members == nil || k.version != view.Version() {
		k.members = make(map[string]*membership.Member)
	}
	if slots.Len() > 1 { // else no other member has instances
		k.residents = k.residents.update(view, now)
	}
	member := k.memberLocked(view)
	next := &Seen{Incomplete: incomplete, Frozen: before.Frozen, Changes: view.Changes(), List: service.Find(service.Facts{
		Before: before.List, Residents: k.residents.byIP, Networks: k.networks, Newcomer: incomplete || before.Incomplete,
		Now: now, Condition: view.Condition(), Member: member, Slots: k.readLocked(slots, member), Answer: k.asks.answer,
		Referenced: k.references.has, Doubted: k.node.Doubts,
	})}
	k.awaitFirstProbes(next, now)
	switch cutOff := service.CutOff(view.Condition()); {
	case !cutOff && !next.Frozen.IsZero():
		next.Frozen = time.Time{}
		k.asks.retryTimeouts()
	case !cutOff:
	case next.Frozen.IsZero():
		next.Frozen = time.Now()
	}
	next.shortages = updateShortages(before.shortages, next.List, now)
	k.asks.keepOnly(next.Ask, k.residents.watches)
	k.handshakes.keepOnly(next.Ask)
	if changes := service.Changes(before.List, next.List); len(changes) > 0 {
		k.countLocked(changes)
		next.Changes = k.publish(changes)
	}
	k.shown, k.slots, k.version, k.answers = next, slots, view.Version(), answers
	return next
}

// awaitFirstProbes keeps the list of a node that has just joined incomplete until live instances have had time to answer.
func (k *Catalog) awaitFirstProbes(next *Seen, now time.Time) {
	if k.syncing {
		k.probedBy = now.Add(askTick + askPrompt)
	}
	k.syncing = next.Incomplete
	if !next.Undecided && !next.Unreferenced || !now.Before(k.probedBy) {
		return
	}
	next.Incomplete = true
	if next.Expires.IsZero() || k.probedBy.Before(next.Expires) {
		next.Expires = k.probedBy
	}
}

// memberLocked looks members up in a view, each once for all lists that are made of it.
func (k *Catalog) memberLocked(view *membership.View) func(name string) *membership.Member {
	return func(name string) *membership.Member {
		member, seen := k.members[name]
		if !seen {
			if m, known := view.Member(name); known {
				m.Tags = nil
				member = &m
			}
			k.members[name] = member
		}
		return member
	}
}

// readLocked yields what the boards say of services. What was read before is not read again.
func (k *Catalog) readLocked(slots *boards.Snapshot, member func(string) *membership.Member) iter.Seq[service.Slot] {
	return func(yield func(service.Slot) bool) {
		before := k.read
		k.read = make([]readBoard, 0, slots.Len())
		for owner, shown := range slots.All() {
			for len(before) > 0 && before[0].owner < owner {
				before = before[1:]
			}
			read := readBoard{owner: owner}
			if len(before) > 0 && before[0].owner == owner {
				read = before[0]
			}
			if !read.is(shown) {
				read = k.readAgain(read, shown)
			}
			k.read = append(k.read, read)
			outdated := len(read.slots) > 0 && k.justRestarted(member(owner), shown)
			for _, slot := range read.slots {
				slot.Old = slot.Old || outdated
				if !yield(slot) {
					return
				}
			}
		}
	}
}

// justRestarted reports whether the member has returned as another process, which its board does not show yet.
func (k *Catalog) justRestarted(m *membership.Member, shown []board.Shown) bool {
	const boardLag = 5 * time.Second // at most
	if m == nil || !m.Since.After(m.FirstSeen) || time.Since(m.Since) > boardLag {
		return false
	}
	life := k.node.Lives([]string{m.Name})[m.Name]
	return life != 0 && slices.ContainsFunc(shown, func(s board.Shown) bool { return s.Life != 0 && s.Life != life })
}

// is says whether that was read.
func (r readBoard) is(shown []board.Shown) bool {
	return len(shown) == len(r.shown) && (len(shown) == 0 || &shown[0] == &r.shown[0])
}

// readAgain reads what a board shows now, but for what it said before.
func (k *Catalog) readAgain(r readBoard, shown []board.Shown) readBoard {
	now := readBoard{owner: r.owner, shown: shown}
	// An instance is in two entries while a restart or a move has arrived only in part. The newer entry counts.
	newest := slices.SortedFunc(slices.Values(shown), func(a, b board.Shown) int { return cmp.Compare(b.Version, a.Version) })
	seen, noTCP := make(map[string]bool), reportsNoTCP(shown)
	for _, old := range []bool{false, true} {
		for _, slot := range newest {
			if slot.Kind != k.kind || slot.Old != old {
				continue
			}
			read := readSlot(r.bodies, slot.Body)
			now.bodies = append(now.bodies, read)
			for i := range read.instances {
				if b := &read.instances[i]; !seen[b.Key()] {
					seen[b.Key()] = true
					now.slots = append(now.slots, service.Slot{Owner: r.owner, Body: b, Old: old, NoTCP: noTCP})
				}
			}
		}
	}
	return now
}

func reportsNoTCP(shown []board.Shown) bool {
	if len(shown) < 2 || shown[0].Number != 0 || shown[0].Old { // entry 0 describes the member
		return false
	}
	about, _ := wire.DecodeAbout(shown[0].Body)
	return about.NoTCP
}

func readSlot(known []readBody, raw []byte) readBody {
	for _, r := range known {
		if bytes.Equal(r.raw, raw) {
			return r
		}
	}
	instances, _ := service.DecodeEntry(raw) // it may come from a later release
	return readBody{raw: raw, instances: instances}
}

func (k *Catalog) countLocked(changes []service.Change) {
	if k.changes == nil {
		k.changes = make(map[string]uint64)
	}
	for _, c := range changes {
		i := cmp.Or(c.After, c.Before)
		name := i.Name
		if _, known := k.changes[name]; !known && len(k.changes) >= maxCounted {
			name = Beyond
		}
		k.changes[name]++
	}
}

// Counts returns how many changes were told, by service.
func (k *Catalog) Counts() map[string]uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.changes)
}
