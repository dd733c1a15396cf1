package service

import (
	"time"

	"heartbeat/membership"
)

// alarmLasts is how long probing continues after the last sign of trouble.
const alarmLasts = 10 * time.Second

// alarm decides when to probe the instances of members that still count as alive. When many hosts die together, the
// failure detector lacks witnesses, and its verdicts take longer the larger the cluster is.
//
// A host that refuses connections to both an instance and its agent is certainly down. Timeouts are weaker evidence, so
// they outweigh a member's state only in a mass failure: many hosts are suspected, and many fail this node's probes.
type alarm struct {
	sweep time.Time // until then, watchers probe all instances, because a host was found dead
	mass  time.Time // until then, every node does

	hosts, doubted int // members with instances, and those of them that are suspected or have just failed
	down           map[string]bool
}

// many is at least three hosts, and at least 5% of all.
func (a *alarm) many(hosts int) bool { return hosts >= max(3, a.hosts/20) }

func (a *alarm) count(m *membership.Member, now time.Time) {
	a.hosts++
	if m != nil && inDoubt(m, now) {
		a.doubted++
	}
}

func inDoubt(m *membership.Member, now time.Time) bool {
	return m.State == membership.Suspect || m.State == membership.Failed && now.Sub(m.Since) < alarmLasts
}

// raise continues the previous alarm, once all hosts are counted.
func (a *alarm) raise(before alarm, now time.Time) {
	a.sweep, a.mass, a.down = before.sweep, before.mass, make(map[string]bool)
	if a.many(a.doubted) {
		a.mass = now.Add(alarmLasts)
	}
}

// note takes the result of probing an instance.
func (a *alarm) note(i *Instance, wasDown bool, now time.Time) {
	if i.answer == Dead && !wasDown && i.Member.State != membership.Left {
		a.sweep = now.Add(alarmLasts)
	}
	if i.answer == Unreachable || i.answer.Down() && gone(i.Member) && inDoubt(i.Member, now) {
		a.down[i.Member.Name] = true
	}
}

// confirmed reports whether this node's own probes show a mass failure.
func (a *alarm) confirmed(now time.Time) bool { return a.mass.After(now) && a.many(len(a.down)) }

// next returns when the alarm requires a new list; zero: never. A list is judged by the findings of the previous one.
func (a *alarm) next(before alarm, now time.Time) time.Time {
	switch {
	case a.sweep.After(now) && !before.sweep.After(now), a.confirmed(now) && !before.confirmed(now):
		return now
	case a.mass.After(now):
		return a.mass
	case a.sweep.After(now):
		return a.sweep
	}
	return time.Time{}
}
