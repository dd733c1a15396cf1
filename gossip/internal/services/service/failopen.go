package service

import (
	"slices"
	"time"
)

// recently is how long before the start of an outage an instance must still have served to take part in fail-open.
const recently = 30 * time.Second

// lastServed returns when the instance last got traffic on its own merit; zero if it is not known to have.
func (i *Instance) lastServed(before *Instance, now time.Time) time.Time {
	var reported time.Time
	switch {
	case i.Serving:
		return now
	case before != nil && (before.endpoint() != i.endpoint() || before.Host != i.Host): // nothing has served there
	case before != nil && before.Serving && !before.FailOpen:
		return now
	case before != nil && (!i.Served || before.Body.Since.Equal(i.Body.Since)):
		return before.served
	case i.Served: // this node did not see it serve, so it goes by the other node's clock
		reported = i.Body.Since
	case i.Wanted():
		reported = i.Member.Since
	}
	if reported.After(now) {
		return now
	}
	return reported
}

// failOpen gives traffic to unhealthy instances when none is healthy: a check that fails everywhere at once is usually
// a broken check, and a node that reaches nobody is usually cut off itself. Only instances that served shortly before
// the outage began take part. If that was a single one, such as a primary, its failure is believed.
func failOpen(instances []Instance, outage time.Time, cutOff bool) {
	if slices.ContainsFunc(instances, func(i Instance) bool { return i.Serving }) {
		return
	}
	var recent []*Instance
	for n := range instances {
		if i := &instances[n]; !i.served.IsZero() && outage.Sub(i.served) <= recently {
			recent = append(recent, i)
		}
	}
	open := func(which func(*Instance) bool) (any bool) {
		for _, i := range recent {
			if i.Port != 0 && !i.NoneIsNone && !i.ZeroWeight && which(i) {
				i.Serving, i.FailOpen, any = true, true, true
			}
		}
		return any
	}
	if len(recent) >= 2 && open(func(i *Instance) bool { return i.State == Failing }) || len(recent) < 2 && !cutOff {
		return
	}
	open(func(i *Instance) bool {
		return i.State == Lost && i.Wanted() && !i.Member.ForcedOut && i.takenBy == "" && i.answer < Refused &&
			(cutOff || !i.abandoned)
	})
}
