package gossip

import (
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/election"
	"heartbeat/gossip/internal/links"
	"heartbeat/membership"
)

// Event is an entry in the node's event log, or a notice that a watcher has missed events.
type Event struct {
	// ID counts the events of this node since its start, from 1 and without
	// gaps. It is not comparable between two nodes or two runs of one node
	// (see Node.Epoch).
	ID uint64
	// Lost, if not zero, marks a notice: the watcher was too slow and missed this many events before ID. Change is then
	// empty.
	Lost uint64
	// Change is a change of a member or of this node. Its Member is a copy. If Service or Announcement is set, only its
	// time is valid.
	Change membership.Change
	// Service is a copy of the change of a service instance; nil for other events.
	Service *ServiceChange
	// Announcement is a member's announcement; nil for other events. It must not be modified.
	Announcement *Announcement
	// Detail is set for events of opt-in kinds (see Watcher.Include). They repeat the ID of the event before them.
	Detail *EventDetail
}

// EventDetail is an event of an opt-in Kind about the member Node, with a Message for people and Fields for programs.
type EventDetail = component.Event

// Kinds for Watcher.Include.
const (
	// EventLead reports a leader change. Its fields are lead, term, state, cause and previous: see
	// docs/reference/leads.md.
	EventLead = election.EventKind
	// EventLink reports that this node's link to a member broke or recovered. Its fields are state and direction.
	EventLink = links.EventLink
	// EventPause reports that a member's process was paused. Its fields are began and duration_ms.
	EventPause = links.EventPause
	// EventIncident reports the start, a change or the end of a network fault or a failure. docs/reference/diagnosis.md
	// lists its fields.
	EventIncident = links.EventIncident
	// EventUnreachable reports a change of [membership.Member.Unreachable]. Its field state is unreachable or
	// reachable.
	EventUnreachable = "unreachable"
	// EventAll selects every opt-in kind, including those of later releases.
	EventAll = "all"
)

// AboutMembers reports whether the event is a membership change, described by Change.
func (e Event) AboutMembers() bool {
	return e.Service == nil && e.Announcement == nil && e.Detail == nil
}

// ServiceChange is a change of one service instance in this node's view. A new reason or time alone is not a change.
type ServiceChange struct {
	// Instance is the instance after the change, or its last value if it is Gone.
	Instance Instance
	// Before is the previous state; 0 for a new instance.
	Before ServiceState
	// Served reports whether it got traffic before the change.
	Served bool
	// Gone reports that its node no longer publishes it, or that the node was removed.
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
