package service

import (
	"cmp"
	"time"
)

// uncheckedFor is how long an open port stands in for the health checks of an agent that is gone. A restart or an
// upgrade of the agent takes less.
const uncheckedFor = time.Minute

// withdrawUnchecked takes the traffic from instances whose agents have been gone for uncheckedFor, because a server
// that accepts connections may fail every request. The checked instances must be able to take it: they have at least
// half of the weight, and are as many as min_healthy asks for. An outage of most agents thus moves no traffic.
//
// An agent that went away after those instances were due counts as restarting, and its instances as checked, until it
// is overdue too. Otherwise each restart would give the withdrawn instances their traffic back.
func (l *List) withdrawUnchecked(instances []Instance, now time.Time) {
	var overdue []*Instance
	var lastDue time.Time // of the overdue instances
	for n := range instances {
		i := &instances[n]
		if !i.Serving || !i.unchecked() {
			continue
		}
		due := i.Member.Since.Add(uncheckedFor)
		if now.Before(due) {
			l.expire(due)
			continue
		}
		overdue = append(overdue, i)
		if due.After(lastDue) {
			lastDue = due
		}
	}
	if len(overdue) == 0 {
		return
	}
	var checked, needed, spareWeight int
	for n := range instances {
		i := &instances[n]
		needed = max(needed, int(i.MinHealthy))
		switch {
		case !i.Serving:
		case i.unchecked() && i.Member.Since.Before(lastDue):
			spareWeight -= i.weight()
		default:
			checked++
			spareWeight += i.weight()
		}
	}
	if checked < max(needed, 1) || spareWeight < 0 {
		return
	}
	for _, i := range overdue {
		i.Serving = false
		i.withdrawn = true
	}
}

// unchecked reports whether only an open port speaks for the instance, because its agent is gone.
func (i *Instance) unchecked() bool { return i.State == Unwatched && gone(i.Member) }

// weight is that of an instance that serves, for which 0 means the default.
func (i *Instance) weight() int { return cmp.Or(int(i.Weight), 100) }
