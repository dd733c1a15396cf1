package peers

import (
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
)

// A member refutes only once, and gossip can miss a node. That node goes on accusing the member at the old incarnation.
// So nodes keep the alive message, and answer such an accusation with it.

// refutation is a member's latest alive message. It is immutable.
type refutation struct {
	incarnation uint32
	at          stamp
	message     []byte
}

// EntryOf returns the member of an alive message, as memberlist passes it to its delegates.
func EntryOf(s wire.Seen) *memberlist.Node {
	v := s.Versions
	return &memberlist.Node{
		Name: s.Node, Addr: s.Addr.Addr().AsSlice(), Port: s.Addr.Port(), Meta: s.Meta,
		PMin: v[0], PMax: v[1], PCur: v[2], DMin: v[3], DMax: v[4], DCur: v[5],
	}
}

// KeepRefutation keeps an alive message that Alive has accepted, unless it is a member's first.
func (b *PeerTable) KeepRefutation(s wire.Seen) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(s.Node)
	if e == nil || s.Incarnation != e.aliveAt || s.Incarnation <= 1 {
		return
	}
	if t := e.troubles(); t.gone != nil && s.Incarnation <= t.endedAt { // old gossip, which memberlist ignores
		return
	}
	if t := e.edit(); t.latest == nil || t.latest.incarnation != s.Incarnation {
		message, err := EncodeAlive(EntryOf(s), s.Incarnation)
		if err == nil {
			t.latest = &refutation{s.Incarnation, stampOf(time.Now()), message}
		}
	}
}

// Refutation returns the message that refutes an accusation at that incarnation, or nil. It must have reached that age,
// and memberlist must hold its member. The caller must not change it.
func (b *PeerTable) Refutation(name string, incarnation uint32, age time.Duration) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries.get(name)
	if e == nil || !e.held() {
		return nil
	}
	r := e.troubles().latest
	if r == nil || r.incarnation <= incarnation || r.incarnation != e.aliveAt || r.at.age(time.Now()) < age {
		return nil
	}
	return r.message
}
