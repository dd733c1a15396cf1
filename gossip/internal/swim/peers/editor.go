package peers

import (
	"reflect"
	"time"

	"github.com/hashicorp/memberlist"
)

// Editor applies the result of a roll to memberlist's table. Injected messages cannot do that: memberlist would gossip
// each of them, and revives a member only at a higher incarnation. It is safe for concurrent use, and takes
// memberlist's lock.
type Editor struct {
	table *memberTable
	peers *PeerTable
}

// CheckLayout returns the error of NewEditor with this version of memberlist.
func CheckLayout() error {
	_, err := openMemberTable(new(memberlist.Memberlist))
	return err
}

// NewEditor returns the editor of a memberlist and of its mirror.
func NewEditor(m *memberlist.Memberlist, peers *PeerTable) (Editor, error) {
	table, err := openMemberTable(m)
	return Editor{table, peers}, err
}

// Evict marks a member dead and calls NotifyLeave, unless it is gone or has refuted. An incarnation of 0 is unknown.
func (e Editor) Evict(name string, incarnation uint32) {
	t := e.table
	t.lock.Lock()
	defer t.lock.Unlock()
	entry := t.get(name)
	switch {
	case entry == nil, entry.State == memberlist.StateDead, entry.State == memberlist.StateLeft:
	case incarnation != 0 && entry.Incarnation > incarnation:
	default:
		e.peers.Dead(name, entry.Incarnation, false)
		e.peers.Rejected(name) // even if the tap has just seen a refutation, this is no leave
		t.setState(entry, memberlist.StateDead)
		t.config.Events.NotifyLeave(&entry.Node)
	}
}

// Restore marks a suspect or failed member alive at its last incarnation, if it still has that process. For a failed
// one it calls joined in place of NotifyJoin.
func (e Editor) Restore(name string, life uint32, joined func(m *memberlist.Node, incarnation uint32)) {
	t := e.table
	t.lock.Lock()
	defer t.lock.Unlock()
	entry := t.get(name)
	if entry != nil && entry.State == memberlist.StateSuspect {
		t.setState(entry, memberlist.StateAlive)
		e.peers.acquit(name)
		return
	}
	last, incarnation := e.peers.lastEntry(name, life)
	switch {
	case last == nil, entry != nil && entry.State != memberlist.StateDead:
		return
	case entry == nil:
		entry = &memberEntry{Node: *last, Incarnation: incarnation}
		t.add(reflect.ValueOf(name), entry)
	}
	t.setState(entry, memberlist.StateAlive)
	joined(&entry.Node, entry.Incarnation)
	e.peers.Alive(name, entry.Incarnation, AddrOf(&entry.Node))
}

// KeepEntry keeps memberlist's entry of a member that has just failed, for Editor.Restore.
func (b *PeerTable) KeepEntry(m *memberlist.Node) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(m.Name); e != nil && e.troubles().gone != nil {
		e.edit().gone.last = m
	}
}

// lastEntry returns nil unless that process has failed.
func (b *PeerTable) lastEntry(name string, life uint32) (_ *memberlist.Node, incarnation uint32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	if e == nil || e.life != life || e.troubles().gone == nil {
		return nil, 0
	}
	return e.trouble.gone.last, e.trouble.endedAt
}

// acquit ends a suspicion as a refutation would.
func (b *PeerTable) acquit(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil && e.troubles().suspected {
		t := e.edit()
		t.refuted, t.refutedAt = stampOf(time.Now()), t.suspectAt
		t.suspected, t.suspectAt = false, 0
	}
}
