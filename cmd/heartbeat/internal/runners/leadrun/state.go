package leadrun

import (
	"context"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// State says why this host does not do the lead's work. Its texts are empty for a working leader or a candidate.
type State struct {
	Blocked string // an unmet requirement
	Unknown string // the required service, if it does not exist
	Failure string // the program or the fence keeps failing, or the lease is renewed too late for it
	Busy    bool   // a scheduled job's program runs here
}

// recovered is how long a program must run before its earlier failures no longer count.
const recovered = 30 * time.Second

// State returns the current state.
func (c *StateMachine) State(now time.Duration) (s State) {
	s.Busy = c.rules.scheduled() && c.job == running
	for _, name := range slices.Sorted(maps.Keys(c.unmet)) {
		if r := c.unmet[name]; s.Blocked == "" || r.Unknown != "" {
			s.Blocked, s.Unknown = r.Name+" "+r.Problem, r.Unknown
		}
	}
	if c.crashes > 1 && c.lease != nil && (c.job != running || now-c.restart.began < recovered) {
		s.Failure = c.crash
	} else if c.slow && c.lease != nil {
		s.Failure = "renewals take too long for the lease; check the voters' disks and links, or raise the lease"
	}
	return s
}

// StateUnknown is the state of a service that the agent's node does not have.
const StateUnknown = "unknown"

const (
	notDefined       = "is not defined"
	definedElsewhere = "is defined only on other hosts"
)

// NotDefined completes a sentence about such a service, with the nearest name that the cluster knows.
func NotDefined(ctx context.Context, api *httpapi.Client, service string) string {
	var names []string
	if all, err := api.Services(ctx); err == nil {
		for _, s := range all.Services {
			names = append(names, s.Name)
		}
	}
	if slices.Contains(names, service) {
		return definedElsewhere
	}
	return notDefined + gossip.Nearest(service, names)
}
