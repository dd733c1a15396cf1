package services

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
	"heartbeat/gossip"
	"heartbeat/gossip/usertext/words"
)

// service is one of this node's, with all that its state follows from. It is guarded
// by Services.mu.
type service struct {
	Definition
	registered bool // by the API or a beat; else it stands in a file
	checks     []*watched
	beat       *Beat
	drain      *Drain // its own; see also Services.drain
	// wasDrained is as of the last refresh. RemoveAfter counts from graceFrom at the earliest.
	wasDrained bool
	graceFrom  time.Time
	downSince  time.Time // since when it has been failing or waiting for its first beat; zero if it is neither

	before standing // of an earlier run or earlier checks: it stands in for checks that have not decided
	well   standing // how it is, drained or not
	told   gossip.Service
	failed string // why the node did not take what it should tell, as it was logged
}

// watched is a check that runs.
type watched struct {
	check.Check
	label      string // unique within the service
	state      *health.Check
	took       time.Duration      // by the last run; 0 before one has ended
	last       health.Outcome     // of the last run
	lastAt     time.Time          // when that ended
	skipped    bool               // the last run had a local error
	afterDrain bool               // no run has passed since a drain ended
	stop       context.CancelFunc // nil until it is started
	wake       chan struct{}
}

// standing is a state and why it is so; the zero value: none.
type standing struct {
	Grade    health.Grade `json:"grade"`
	Starting bool         `json:"starting,omitempty"` // nobody knows yet
	Since    time.Time    `json:"since"`
	Reason   string       `json:"reason,omitempty"`
}

// is reports whether the instance exists and has that definition.
func (s *service) is(d Definition) bool { return s != nil && reflect.DeepEqual(s.Definition, d) }

// labels names the checks of a service, each in its own way.
func labels(checks []check.Check) []string {
	used := map[string]int{}
	list := make([]string, len(checks))
	for i, c := range checks {
		name := c.Name()
		if used[name]++; used[name] > 1 {
			name = fmt.Sprintf("%s-%d", name, used[name])
		}
		list[i] = name
	}
	return list
}

// find returns how the service is at that time: as its worst check says.
func (s *service) find(at time.Time) standing {
	var found standing
	undecided := false
	worse := func(grade health.Grade, reason string) {
		if grade > found.Grade {
			found.Grade, found.Reason = grade, reason
		}
	}
	if s.beat != nil && !at.Before(s.beat.due()) {
		worse(health.Failing, cmp.Or(s.beat.Failure, "ttl: no beat within "+words.Duration(s.beat.Every)))
	} else if s.beat != nil && s.beat.Warning != "" {
		worse(health.Warning, s.beat.Warning)
	}
	for _, c := range s.checks {
		if grade, known := c.state.Grade(); known {
			worse(grade, c.state.Reason())
		} else {
			undecided = true
		}
	}
	if undecided && !s.before.Since.IsZero() {
		worse(s.before.Grade, s.before.Reason)
	} else if undecided && found.Grade != health.Failing {
		found = standing{Starting: true}
	}
	if s.beat.pending() && found.Grade != health.Failing {
		found = standing{Starting: true, Reason: "ttl: waiting for the first beat"}
	}
	return found
}

// update brings the state up to that time, and reports whether it has changed.
func (s *service) update(at time.Time) bool {
	drained := s.drain
	if s.drain.expired(at) {
		s.drain = nil
	}
	found := s.find(at)
	found.Since = s.well.Since
	if found.Since.IsZero() || found.Grade != s.well.Grade || found.Starting != s.well.Starting {
		found.Since = at.UTC().Round(0)
	}
	if found.Grade != health.Failing && !s.beat.pending() {
		s.downSince = time.Time{}
	} else if s.downSince.IsZero() {
		s.downSince = at
	}
	changed := found != s.well || s.drain != drained
	s.well = found
	return changed
}

// removal returns when RemoveAfter takes effect, or the zero time. A failure that no current check has confirmed does
// not count.
func (s *service) removal() time.Time {
	if s.RemoveAfter == 0 || s.downSince.IsZero() || s.wasDrained {
		return time.Time{}
	}
	for _, c := range s.checks {
		if c.state.Confirming() {
			return time.Time{}
		}
	}
	if s.graceFrom.After(s.downSince) {
		return s.graceFrom.Add(s.RemoveAfter)
	}
	return s.downSince.Add(s.RemoveAfter)
}

// deadlines returns the times at which the state changes by itself. Some may be zero or past.
func (s *service) deadlines() []time.Time {
	times := []time.Time{s.removal()}
	if s.drain != nil {
		times = append(times, s.drain.Until)
	}
	if s.beat != nil {
		times = append(times, s.beat.due())
	}
	return times
}

// longBeat is the time between beats from which on others are told when the next one
// is due. For shorter ones that would be a message to all again and again.
const longBeat = 10 * time.Minute

// post is what the others are to know. A drain, if given, replaces the health state.
func (s *service) post(drain *Drain) gossip.Service {
	p := s.service()
	if s.beat != nil { // which a beat may have added
		p.CheckType = "ttl"
	}
	p.State, p.Since, p.Reason = states[s.well.Grade], s.well.Since, s.well.Reason
	switch {
	case drain != nil:
		p.State, p.Since, p.Reason, p.Until = gossip.ServiceDraining, drain.Since, drain.Reason, drain.Until
	case s.well.Starting:
		p.State = gossip.ServiceStarting
	case s.beat != nil && s.beat.Every >= longBeat && s.well.Grade != health.Failing:
		p.Until = s.beat.due()
	}
	return p
}

var states = map[health.Grade]gossip.ServiceState{
	health.Passing: gossip.ServicePassing, health.Warning: gossip.ServiceWarning, health.Failing: gossip.ServiceFailing,
}

// recheck runs all checks when a drain ends, because their results may predate a restart of the service.
func (s *service) recheck() {
	for _, c := range s.checks {
		c.afterDrain = true
		wait.Signal(c.wake)
	}
}
