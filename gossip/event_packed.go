package gossip

import (
	"net/netip"
	"reflect"
	"time"

	"heartbeat/gossip/internal/base/eventlog"
	"heartbeat/membership"
)

// packedEvent is a plain change of a member, in half the space of an Event. Where workers come and go, such changes
// fill the event log, which is the largest part of a node's memory.
type packedEvent struct {
	at, since     time.Time
	firstSeen     time.Duration // relative to since
	name, reason  string
	addr          netip.AddrPort
	tags          map[string]string
	incarnation   uint32
	kind          membership.ChangeKind
	state, before membership.State
}

// packEvent returns nil for an event that has other fields too.
func packEvent(e Event) eventlog.Packed[Event] {
	c, m := e.Change, e.Change.Member
	// What remains must be zero, so that a new field of Event cannot get lost.
	rest := &e.Change
	rest.Kind, rest.At, rest.Before, rest.Reason = 0, time.Time{}, 0, ""
	rest.Member.Name, rest.Member.Addr, rest.Member.Tags = "", netip.AddrPort{}, nil
	rest.Member.State, rest.Member.Incarnation = 0, 0
	rest.Member.Since, rest.Member.FirstSeen = time.Time{}, time.Time{}
	firstSeen := m.FirstSeen.Sub(m.Since)
	if !reflect.ValueOf(e).IsZero() || m.Since.Add(firstSeen) != m.FirstSeen {
		return nil
	}
	return &packedEvent{
		at: c.At, since: m.Since, firstSeen: firstSeen, name: m.Name, reason: c.Reason, addr: m.Addr,
		tags: m.Tags, incarnation: m.Incarnation, kind: c.Kind, state: m.State, before: c.Before,
	}
}

func (p *packedEvent) Unpack() Event {
	return Event{Change: membership.Change{
		Kind: p.kind, At: p.at, Before: p.before, Reason: p.reason,
		Member: membership.Member{
			Name: p.name, Addr: p.addr, Tags: p.tags, State: p.state, Incarnation: p.incarnation,
			Since: p.since, FirstSeen: p.since.Add(p.firstSeen),
		},
	}}
}
