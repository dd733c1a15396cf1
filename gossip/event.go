package gossip

import (
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/election"
	"heartbeat/gossip/internal/links"
	"heartbeat/membership"
)

// Event is one entry of the node's event log: a change of its view, or the
// notice that a watcher has lost some.
type Event struct {
	// ID counts the events of this node since its start, from 1 and without
	// gaps. It is not comparable between two nodes or two runs of one node
	// (see Node.Epoch).
	ID uint64
	// Lost is not zero in a notice only: the watcher was too slow and this
	// many events before ID were dropped for it. Change is then empty.
	Lost uint64
	// Change is what happened to a member or to this node. Its Member is a copy.
	// When Service or Announcement is set it has the time and nothing else.
	Change membership.Change
	// Service is what became of an instance of a service, a copy; nil when Change
	// is about a member.
	Service *ServiceChange
	// Announcement is what a member tells all others; nil for any other event. It must
	// not be changed.
	Announcement *Announcement
	// Detail is set for events of opt-in kinds (see Watcher.Include). They repeat the ID of the event before them.
	Detail *EventDetail
}

// EventDetail is an event of an opt-in Kind about the member Node, with a Message for people and Fields for programs.
type EventDetail = component.Event

// Kinds for Watcher.Include.
const (
	// EventLead reports a leader change. Its fields are lead, term, state, cause and previous: see docs/lead.md.
	EventLead = election.EventKind
	// EventLink reports that this node's link to a member broke or recovered. Its fields are state and direction.
	EventLink = links.EventLink
	// EventPause reports that a member's process was paused. Its fields are began and duration_ms.
	EventPause = links.EventPause
	// EventUnreachable reports a change of [membership.Member.Unreachable]. Its field state is unreachable or reachable.
	EventUnreachable = "unreachable"
	// EventAll selects every opt-in kind, including those of later releases.
	EventAll = "all"
)

// AboutMembers tells whether Change is what the event is about.
func (e Event) AboutMembers() bool {
	return e.Service == nil && e.Announcement == nil && e.Detail == nil
}

// ServiceChange is what became of one instance of a service, as this node sees
// it. There is none when only a reason or a time is another.
type ServiceChange struct {
	// Instance is the instance afterwards, or as it was last when it is Gone.
	Instance Instance
	// Before is the state that it had; 0 when it is new.
	Before ServiceState
	// Served says whether it got traffic before.
	Served bool
	// Gone: its node does not tell of it any more, or was forgotten.
	Gone bool
}

// appendOptIn needs the core's lock, which orders the event among the numbered ones.
func (n *Node) appendOptIn(e EventDetail) {
	n.optIn.Append(Event{ID: n.events.Last(), Change: membership.Change{At: time.Now()}, Detail: &e})
}

// tellWatchers gives events that are not about members a place among those that are, and returns the number of the last.
func (n *Node) tellWatchers(events ...Event) (last uint64) {
	n.detector.Sequence(func(c *membership.Core) {
		now := time.Now()
		for _, ev := range events {
			ev.Change.At = now
			c.CountChange()
			n.events.Append(ev)
		}
		last = c.View(now).Changes()
	})
	return last
}
