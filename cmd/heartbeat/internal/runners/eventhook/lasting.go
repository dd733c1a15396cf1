package eventhook

import (
	"cmp"
	"slices"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// Lasting holds failures back until they have lasted for some time, without a moment in which the node that tells them was not connected: a member that is back by
// then is told neither as failed nor as back. All times are by that node's clock. It is not safe for concurrent use.
type Lasting struct {
	after     time.Duration
	connected time.Time // since when the node is; zero while it is not
	failures  map[string]httpapi.Event
}

// NewLasting holds failures back for that long.
func NewLasting(after time.Duration) *Lasting {
	return &Lasting{after: after, failures: map[string]httpapi.Event{}}
}

// Sync takes the node's whole view: at the beginning, and when events were missed. Failures that had lasted long enough when it was taken count as told.
func (l *Lasting) Sync(view *httpapi.Members) {
	l.condition(view.Condition, view.At)
	known := l.failures
	l.failures = map[string]httpapi.Event{}
	for _, m := range view.Members {
		if m.State != membership.Failed.String() {
			continue
		}
		ev, held := known[m.Name]
		if !held && m.Since.Add(l.after).After(view.At) {
			ev, held = httpapi.Event{Kind: membership.ChangeFailed.String(), At: m.Since, Member: &m, Condition: view.Condition, Reason: "it had failed when watching began"}, true
		}
		if held {
			l.failures[m.Name] = ev
		}
	}
}

// Take returns the event if it is to be told now.
func (l *Lasting) Take(ev httpapi.Event) (httpapi.Event, bool) {
	if ev.Condition != "" {
		l.condition(ev.Condition, ev.At)
	}
	if ev.Member == nil {
		return ev, true
	}
	name, failed := ev.Member.Name, ev.Member.State == membership.Failed.String()
	if ev.Kind == membership.ChangeFailed.String() {
		l.failures[name] = ev
		return httpapi.Event{}, false
	}
	_, held := l.failures[name]
	if !held || failed {
		return ev, true
	}
	delete(l.failures, name)
	// Who has left or was removed by an operator is news; who is merely back is as before.
	return ev, ev.Member.State == membership.Left.String() || ev.Kind == membership.ChangeRemoved.String()
}

func (l *Lasting) condition(condition string, at time.Time) {
	switch {
	case condition != membership.Connected.String():
		l.connected = time.Time{}
	case l.connected.IsZero():
		l.connected = at
	}
}

// Suspended reports whether no failure can become due, because the node is not connected.
func (l *Lasting) Suspended() bool { return l.connected.IsZero() }

// Due returns the failures that have lasted long enough by now, and no longer holds them.
func (l *Lasting) Due(now time.Time) []httpapi.Event {
	var due []httpapi.Event
	for name, ev := range l.failures {
		if at, counts := l.dueAt(ev); counts && !at.After(now) {
			due = append(due, ev)
			delete(l.failures, name)
		}
	}
	slices.SortFunc(due, func(a, b httpapi.Event) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Member.Name, b.Member.Name))
	})
	return due
}

// Next is the earliest moment at which Due may return something; zero while there is none.
func (l *Lasting) Next() time.Time {
	var next time.Time
	for _, ev := range l.failures {
		if at, counts := l.dueAt(ev); counts && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	return next
}

func (l *Lasting) dueAt(failure httpapi.Event) (at time.Time, counts bool) {
	since := failure.At
	if l.connected.After(since) {
		since = l.connected
	}
	return since.Add(l.after), !l.connected.IsZero()
}
