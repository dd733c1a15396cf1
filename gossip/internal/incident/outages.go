package incident

import "slices"

// MaxOutages is how many incidents of lost members are followed at a time. Under churn, the oldest ones are dropped.
const MaxOutages = 64

// Outages groups the lost members for a History. Unlike in Explain, a member stays in its first group for as long as it
// is lost, so no failure or return can start or end another member's incident. The zero value is ready.
type Outages struct {
	groups  [][]string // oldest first
	dropped []string   // lost members whose groups are no longer followed
}

// Update takes all members, and returns the incidents of the lost ones, oldest first.
func (o *Outages) Update(members []Member) (all []Incident) {
	l, lost := lossesOf(members)
	returned := func(name string) bool { return !l.byName[name].Lost }
	o.dropped = slices.DeleteFunc(o.dropped, returned)
	for i, group := range o.groups {
		o.groups[i] = slices.DeleteFunc(group, returned)
	}
	o.groups = slices.DeleteFunc(o.groups, func(group []string) bool { return len(group) == 0 })
	o.add(lost)

	for i, group := range slices.Backward(o.groups) {
		if len(all) >= MaxOutages {
			o.dropped = append(o.dropped, slices.Concat(o.groups[:i+1]...)...)
			o.groups = slices.Delete(o.groups, 0, i+1)
			break
		}
		all = append(l.describeOutage(group, members), all...)
	}
	return all
}

// Resume continues outages of the last run. A restarted node knows neither when nor how their members failed, and would
// group them differently. lost is the sorted names of all lost members, and
// completes the outages whose names are abbreviated.
func (o *Outages) Resume(outages []Brief, lost []string) {
	grouped := make(map[string]bool)
	for _, name := range slices.Concat(o.dropped, slices.Concat(o.groups...)) {
		grouped[name] = true
	}
	claim := func(group []string, name string) []string {
		if grouped[name] {
			return group
		}
		grouped[name] = true
		return append(group, name)
	}
	groups := make([][]string, len(outages))
	for i, b := range outages {
		for _, name := range b.Lost.Names {
			groups[i] = claim(groups[i], name)
		}
	}
	for i, b := range outages {
		for _, name := range lost {
			if len(groups[i]) < b.Lost.Size {
				groups[i] = claim(groups[i], name)
			}
		}
	}
	o.groups = append(o.groups, groups...)
}

// Dropped reports whether the incident is missing from Update's result although some of its members are still lost.
func (o *Outages) Dropped(b Brief) bool { return b.Lost.overlaps(Group{Names: o.dropped}) }

// add groups the newly lost members. The verdicts of one fault can be far apart, so they may extend the latest group.
func (o *Outages) add(lost []Member) {
	latest := len(o.groups) - 1
	inLatest := make(map[string]bool) // has an entry for each member that is not new
	for _, name := range o.dropped {
		inLatest[name] = false
	}
	for i, group := range o.groups {
		for _, name := range group {
			inLatest[name] = i == latest
		}
	}
	recent := slices.DeleteFunc(lost, func(m Member) bool {
		isLatest, known := inLatest[m.Name]
		return known && !isLatest
	})
	for _, b := range slices.Backward(bursts(recent)) {
		var known, added burst
		for _, m := range b {
			if inLatest[m.Name] {
				known = append(known, m)
			} else {
				added = append(added, m)
			}
		}
		switch {
		case len(added) == 0:
		case len(known) > 0 && known.silent() == added.silent(): // a cut just after a crash is another fault
			o.groups[latest] = append(o.groups[latest], added.names()...)
		default:
			o.groups = append(o.groups, added.names())
		}
	}
}

// describeOutage ignores later losses, or a node that is cut off would take each old group for the other side.
func (l losses) describeOutage(group []string, members []Member) []Incident {
	group = sorted(group)
	var b burst
	for _, name := range group {
		b = append(b, l.byName[name])
	}
	slices.SortStableFunc(b, latestFirst)
	l.side = slices.Clip(l.side)
	for _, m := range members {
		if m.Lost && m.Since.After(b[0].Since) {
			l.side = append(l.side, m.Name)
		}
	}
	l = l.asOf(b, members)
	if len(group) > len(l.side) {
		return []Incident{l.describeSide(group)}
	}
	return l.describeBurst(b)
}
