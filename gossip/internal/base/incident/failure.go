package incident

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/usertext/words"
)

// Lost members run no tests, so their groups follow from their tags, subnets and times of failure.

const (
	// together is the longest time between two failures that count as one incident.
	together = 30 * time.Second
	// EnoughHeard members show that a group of any size is running. Of a small one, half are enough.
	EnoughHeard = 4
)

// losses is a cluster with lost members.
type losses struct {
	*Namer
	byName map[string]Member
	side   []string // the members that are not lost
}

// failures returns the incidents of the lost members, largest first.
func failures(members []Member) (all []Incident) {
	l := losses{Namer: NewNamer(members), byName: make(map[string]Member)}
	var lost, beyond, scattered []string
	for _, m := range members {
		if m.Lost {
			lost, l.byName[m.Name] = append(lost, m.Name), m
		} else if !m.Doubted {
			l.side = append(l.side, m.Name)
		}
	}
	for _, group := range l.byTime(lost) {
		if len(group) > len(members)-len(lost) { // one cut is likelier than a fault in each of the other zones
			beyond = append(beyond, group...)
		} else {
			scattered = append(scattered, group...)
		}
	}
	if len(beyond) > 0 {
		all = append(all, l.describeSide(sorted(beyond)))
	}
	whole, rest := l.cover(sorted(scattered))
	for _, s := range whole {
		all = append(all, l.describeGroup(s.members))
	}
	for _, group := range l.byTime(rest) {
		all = append(all, l.describeGroup(group))
	}
	slices.SortStableFunc(all, func(a, b Incident) int { return len(b.Lost) - len(a.Lost) })
	return all
}

func sorted(names []string) []string { return slices.SortedFunc(slices.Values(names), words.Compare) }

// byTime groups the members that were lost together, latest first.
func (l losses) byTime(names []string) (groups [][]string) {
	slices.SortStableFunc(names, func(a, b string) int { return l.byName[b].Since.Compare(l.byName[a].Since) })
	for len(names) > 0 {
		end := 1
		for end < len(names) && l.byName[names[end-1]].Since.Sub(l.byName[names[end]].Since) <= together {
			end++
		}
		groups, names = append(groups, sorted(names[:end])), names[end:]
	}
	return groups
}

// incident is a one-way cut if the group's packets still arrive, and otherwise a failure.
func (l losses) incident(group []string) Incident {
	i := Incident{Kind: Failed, From: group, FromLabel: l.label(group), Lost: group, Since: l.byName[group[0]].Since}
	heard := 0
	for _, name := range group {
		m := l.byName[name]
		if m.Heard {
			heard++
		}
		if m.Since.Before(i.Since) {
			i.Since = m.Since
		}
	}
	if heard >= min(EnoughHeard, (len(group)+1)/2) {
		i.Kind, i.From, i.To, i.Directed, i.Measured = OneWay, sorted(l.side), group, true, heard
		i.FromLabel, i.ToLabel = Others, i.FromLabel
	}
	return i
}

func (l losses) describeSide(group []string) Incident {
	i := l.incident(group)
	i.Side = sorted(l.side)
	parts := l.parts(i.Side)
	side := fmt.Sprintf("this side (%s, %d of %d)", list(parts), len(i.Side), l.size)
	if len(parts) > 1 {
		side = fmt.Sprintf("this side (%d of %d: %s)", len(i.Side), l.size, list(parts))
	}
	i.Message = fmt.Sprintf("%s is cut off, unless the other %d members have all failed", side, len(group))
	i.FromLabel, i.ToLabel = l.label(i.Side), Others
	if i.Kind == OneWay {
		i.Message = fmt.Sprintf("%s is cut off one way: packets from the other %d members arrive, but no answers", side, len(group))
	}
	return i
}

func (l losses) describeGroup(group []string) Incident {
	const failed = " have failed or are unreachable"
	i, name := l.incident(group), l.exact(group)
	switch {
	case i.Kind == OneWay:
		i.Message = fmt.Sprintf("packets from the others do not reach %s, which can still send", l.Describe(group))
	case len(group) == 1:
		i.Message = group[0] + " has failed or is unreachable"
	case strings.Contains(name, "="):
		i.Message = fmt.Sprintf("all %d members with %s%s", len(group), name, failed)
	case name != "":
		i.Message = fmt.Sprintf("all %d members in %s%s", len(group), name, failed)
	default:
		i.Message = fmt.Sprintf("%d members%s: %s", len(group), failed, list(group))
	}
	return i
}
