package eventhook

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// healTime is how long failures stay held after the node could not act. A side regains its majority with the first
// members that return, and lists the others as failed a little longer.
const healTime = 20 * time.Second

// verdictSpread is how much the nodes can differ on when one failure began. A restarted agent learns of old failures
// again, with another node's time. A return that was seen ends a failure however soon the next one follows.
const verdictSpread = time.Minute

// Failures holds each failure event until the node may act on it, and drops it if the member returns first. All times
// are by the node's clock. It is not safe for concurrent use.
type Failures struct {
	// For is how long a failure must have lasted while the node was connected and had not lost its majority. A member
	// that is back by then is reported neither as failed nor as back.
	For time.Duration
	// WithoutMajority ignores the node's majority and condition.
	WithoutMajority bool

	State

	unconnected bool // the latest condition is not connected
}

// State is the part of Failures that a declared hook keeps across restarts.
type State struct {
	Held map[string]Failure `json:"held,omitempty"`
	// Reported has the Since of each failed member that was reported. A failure can be learned from a view and again
	// from the event stream.
	Reported map[string]time.Time `json:"reported,omitempty"`
	// CountsFrom is the earliest time that counts toward For.
	CountsFrom time.Time `json:"counts_from,omitzero"`
	// Doubted is the last time at which the node could not act.
	Doubted time.Time `json:"doubted,omitzero"`
	// MayNotAct is the result of the latest Observe.
	MayNotAct bool `json:"may_not_act,omitempty"`
}

// Failure is a held event.
type Failure struct {
	Event httpapi.Event `json:"event"`
	// Ripe says that it had lasted long enough when watching began.
	Ripe bool `json:"ripe,omitempty"`
}

func isFailed(m *httpapi.Member) bool { return m.State == membership.Failed.String() }

func isCutOff(condition string) bool {
	return condition == membership.Minority.String() || condition == membership.Isolated.String()
}

// Resume continues from the State of an earlier process. If the node could not act then, that may have lasted until
// now.
func (l *Failures) Resume(s State, now time.Time) {
	l.State = s
	if s.MayNotAct {
		l.Doubted = now
		l.CountsFrom = now
	}
}

// Hold adds a failure, unless it was reported already.
func (l *Failures) Hold(f Failure) {
	m := f.Event.Member
	if since, reported := l.Reported[m.Name]; reported && !m.Since.After(since.Add(verdictSpread)) {
		return
	}
	if l.Held == nil {
		l.Held = map[string]Failure{}
	}
	l.Held[m.Name] = f
}

// Adopt holds the failures of a view that began after a time, in place of events that were not seen.
func (l *Failures) Adopt(view *httpapi.Members, after time.Time) {
	for _, m := range view.Members {
		if _, held := l.Held[m.Name]; !held && isFailed(&m) && m.Since.After(after) {
			l.Hold(Failure{Event: httpapi.Event{
				ID: view.EventID, Kind: membership.ChangeFailed.String(), At: m.Since, Member: &m, Condition: view.Condition,
				Reason: "it had failed when watching began",
			}})
		}
	}
}

// Take reports whether the event is to be reported now. It holds a failure.
func (l *Failures) Take(ev httpapi.Event) bool {
	if ev.Condition != "" {
		l.noteCondition(ev.Condition, ev.At)
	}
	if isCutOff(ev.ConditionBefore) {
		l.Doubted = later(l.Doubted, ev.At)
	}
	if ev.Kind == httpapi.EventReset { // the clock may have been set back since the agent's last run
		maps.DeleteFunc(l.Reported, func(_ string, since time.Time) bool { return since.After(ev.At) })
	}
	if ev.Member == nil {
		return true
	}
	name, removed := ev.Member.Name, ev.Kind == membership.ChangeRemoved.String()
	if ev.Kind == membership.ChangeFailed.String() {
		l.Hold(Failure{Event: ev})
		return false
	}
	if isFailed(ev.Member) && !removed {
		return true
	}
	if removed || ev.Member.Since.After(l.Reported[name]) {
		delete(l.Reported, name)
	}
	_, held := l.Held[name]
	delete(l.Held, name)
	merelyBack := held && !removed && ev.Member.State != membership.Left.String()
	return !merelyBack || l.For == 0
}

func (l *Failures) noteCondition(condition string, at time.Time) {
	unconnected := condition != membership.Connected.String()
	if unconnected || l.unconnected {
		l.CountsFrom = later(l.CountsFrom, at)
	}
	l.unconnected = unconnected
}

// Observe takes the node's condition and majority at a time. Call it regularly while failures are held, because no
// event reports a change of the majority.
func (l *Failures) Observe(condition string, m httpapi.Majority, now time.Time) {
	if l.Doubted.After(now) { // the clock was set back
		l.Doubted = now
	}
	if l.CountsFrom.After(now) {
		l.CountsFrom = now
	}
	l.noteCondition(condition, now)
	result := membership.MajorityResult(m.Result)
	// The survivor of a pair never has a majority. It reports failures, but does not confirm that one has lasted.
	exempt := m.Pair && l.For == 0
	l.MayNotAct = result != membership.Won && !exempt
	switch {
	case exempt:
		l.Doubted = time.Time{}
	case l.MayNotAct:
		l.Doubted = now
	}
	if result == membership.Lost {
		l.CountsFrom = now
	}
}

// Suspended reports whether no failure can become due, because of the node's majority or condition.
func (l *Failures) Suspended() bool {
	return !l.WithoutMajority && (l.MayNotAct || (l.For > 0 && l.unconnected))
}

// AnyDue reports whether Due may return a failure.
func (l *Failures) AnyDue(now time.Time) bool {
	for _, f := range l.Held {
		if l.isDue(f, now) {
			return true
		}
	}
	return false
}

func (l *Failures) isDue(f Failure, now time.Time) bool {
	since := f.Event.At
	if !l.WithoutMajority {
		if l.Suspended() || now.Before(l.Doubted.Add(healTime)) {
			return false
		}
		since = later(since, l.CountsFrom)
	}
	return l.For == 0 || f.Ripe || !now.Before(since.Add(l.For))
}

// Due returns the failures that may be reported, oldest first, and drops those whose members are no longer failed in
// the view. The others stay held until Done.
func (l *Failures) Due(view *httpapi.Members, now time.Time) (due []httpapi.Event) {
	failed := map[string]*httpapi.Member{}
	for _, m := range view.Members {
		if isFailed(&m) {
			failed[m.Name] = &m
		}
	}
	for name, f := range l.Held {
		m := failed[name]
		if m != nil && m.Since.After(f.Event.Member.Since) { // it has failed again, and the stream is behind
			f.Event.At, f.Event.Member, f.Ripe = m.Since, m, false
			l.Held[name] = f
		}
		switch {
		case !l.isDue(f, now):
		case m == nil:
			delete(l.Held, name)
		case m.Probation && !l.WithoutMajority && !l.Doubted.Before(f.Event.At): // it runs, and was only out of reach
		default:
			due = append(due, f.Event)
		}
	}
	slices.SortFunc(due, func(a, b httpapi.Event) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Member.Name, b.Member.Name))
	})
	return due
}

// Done records that a failure was reported.
func (l *Failures) Done(ev httpapi.Event) {
	if l.Reported == nil {
		l.Reported = map[string]time.Time{}
	}
	l.Reported[ev.Member.Name] = ev.Member.Since
	delete(l.Held, ev.Member.Name)
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
