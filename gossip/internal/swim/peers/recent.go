package peers

import (
	"slices"
	"time"
)

// recentNames has the members to which something happened last, newest first. A stamp in each entry would cost more.
type recentNames [16]stampedName

type stampedName struct {
	name string
	at   stamp
}

func (r *recentNames) add(name string, now time.Time) {
	replaced := slices.IndexFunc(r[:], func(x stampedName) bool { return x.name == name })
	if replaced < 0 {
		replaced = len(r) - 1
	}
	copy(r[1:], r[:replaced])
	r[0] = stampedName{name, stampOf(now)}
}

// within reports whether the name may have been added in that period. After an overflow, any may have.
func (r *recentNames) within(name string, period time.Duration, now time.Time) bool {
	matches := func(x stampedName) bool { return x.name == name && x.at.age(now) < period }
	return r[len(r)-1].at.age(now) < period || slices.ContainsFunc(r[:], matches)
}
