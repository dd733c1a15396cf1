package service

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// uncheckedFor is how long an open port stands in for the health checks of an agent that is gone. A restart or an
// upgrade of the agent takes less.
const uncheckedFor = time.Minute

// withdrawUnchecked takes the traffic from instances whose agents have been gone for uncheckedFor, because a server
// that accepts connections may fail every request. The checked instances must be able to take it: they have at least
// half of the weight, and are as many as min_healthy asks for. An outage of most agents thus moves no traffic.
//
// One checked instance must also have all tags of the withdrawn one. It then matches each lookup by tags that the
// withdrawn one matched, so no interface needs a rule of its own.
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
	var checked []*Instance
	var needed, spareWeight int
	for n := range instances {
		i := &instances[n]
		needed = max(needed, int(i.MinHealthy))
		switch {
		case !i.Serving:
		case i.unchecked() && i.Member.Since.Before(lastDue):
			spareWeight -= i.weight()
		default:
			checked = append(checked, i)
			spareWeight += i.weight()
		}
	}
	if len(checked) < max(needed, 1) || spareWeight < 0 {
		return
	}
	substitutes := indexByTag(checked)
	for _, i := range overdue {
		if substitutes.haveTagsOf(i) {
			i.Serving = false
			i.withdrawn = true
		}
	}
}

type tag struct{ key, value string }

// tagIndex lists the instances that have each tag. It avoids comparing all pairs of instances in a large service.
type tagIndex map[tag][]*Instance

func indexByTag(instances []*Instance) tagIndex {
	index := tagIndex{}
	for _, i := range instances {
		for _, t := range i.selectors() {
			index[t] = append(index[t], i)
		}
	}
	return index
}

// haveTagsOf reports whether one indexed instance has all selectors of i. That is true if i has none.
func (index tagIndex) haveTagsOf(i *Instance) bool {
	wanted := i.selectors()
	if len(wanted) == 0 {
		return true
	}
	rarest := slices.MinFunc(wanted, func(a, b tag) int { return len(index[a]) - len(index[b]) })
	return slices.ContainsFunc(index[rarest], func(other *Instance) bool {
		return !slices.ContainsFunc(wanted, func(t tag) bool {
			value, ok := other.Tags[t.key]
			return !ok || value != t.value
		})
	})
}

// selectors returns the tags by which clients choose instances. It omits the fields of a Consul registration that are
// stored as tags, such as the check ID, because they often differ for every instance.
func (i *Instance) selectors() (tags []tag) {
	for key, value := range i.Tags {
		if !strings.HasPrefix(key, "consul.") || value == "" {
			tags = append(tags, tag{key, value})
		}
	}
	return tags
}

// unchecked reports whether only an open port speaks for the instance, because its agent is gone.
func (i *Instance) unchecked() bool { return i.State == Unwatched && gone(i.Member) }

// weight is that of an instance that serves, for which 0 means the default.
func (i *Instance) weight() int { return cmp.Or(int(i.Weight), 100) }
