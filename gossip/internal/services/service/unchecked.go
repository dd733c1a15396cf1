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
func (l *List) withdrawUnchecked(instances []Instance, now time.Time) {
	var overdue []*Instance
	var checked, needed, spareWeight int
	for n := range instances {
		i := &instances[n]
		needed = max(needed, int(i.MinHealthy))
		if !i.Serving {
			continue
		}
		if i.State != Unwatched || !gone(i.Member) {
			checked++
			spareWeight += i.weight()
			continue
		}
		spareWeight -= i.weight()
		if due := i.Member.Since.Add(uncheckedFor); now.Before(due) {
			l.expire(due)
		} else {
			overdue = append(overdue, i)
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

// weight is that of an instance that serves, for which 0 means the default.
func (i *Instance) weight() int { return cmp.Or(int(i.Weight), 100) }
