package incident

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/internal/base/cause"
	"heartbeat/gossip/usertext/words"
)

// Lost members run no tests, so their groups follow from their tags, subnets and times of failure.

// EnoughHeard members show that a group of any size is running. Of a small one, half are enough.
const EnoughHeard = 4

// losses is a cluster with lost members.
type losses struct {
	*Namer // see asOf
	byName map[string]Member
	side   []string // the members that are not lost
}

func lossesOf(members []Member) (l losses, lost []Member) {
	l.byName = make(map[string]Member)
	for _, m := range members {
		if m.Lost {
			lost = append(lost, m)
			l.byName[m.Name] = m
		} else if !m.Doubted {
			l.side = append(l.side, m.Name)
		}
	}
	return l, lost
}

// failures returns the incidents of the lost members, largest first. The scattered failures are one, which comes last.
func failures(members []Member) (all []Incident) {
	l, lost := lossesOf(members)
	distinct, scattered := splitRoutine(bursts(lost))
	var beyond burst
	for _, b := range distinct {
		if len(b) > len(members)-len(lost) { // one cut is likelier than a fault in each of the other zones
			beyond = append(beyond, b...)
		} else {
			all = append(all, l.asOf(b, members).describeBurst(b)...)
		}
	}
	if len(beyond) > 0 {
		all = append(all, l.asOf(beyond, members).describeSide(beyond.names()))
	}
	slices.SortStableFunc(all, func(a, b Incident) int { return len(b.Lost) - len(a.Lost) })
	if len(scattered) > 0 {
		all = append(all, describeScattered(scattered))
	}
	return all
}

// asOf names groups without the members that were lost before the burst. A host that died yesterday must not keep its
// zone from being named today.
func (l losses) asOf(b burst, members []Member) losses {
	earlier := func(m Member) bool { return m.Lost && m.Since.Before(b.began()) }
	l.Namer = NewNamer(slices.DeleteFunc(slices.Clone(members), earlier))
	return l
}

func (l losses) describeBurst(b burst) (all []Incident) {
	whole, rest := l.cover(b.names())
	for _, s := range whole {
		all = append(all, l.describeGroup(s.members))
	}
	if len(rest) > 0 {
		all = append(all, l.describeGroup(rest))
	}
	return all
}

func describeScattered(b burst) Incident {
	names := b.names()
	i := Incident{Kind: Failed, From: names, FromLabel: Label(names), Lost: names, Since: b.began(), Scattered: true}
	for _, m := range b {
		if m.joinedAfter(i.Since) {
			i.Newcomers++
		}
	}
	i.Message = fmt.Sprintf("%d members have failed or become unreachable at different times, most recently %s",
		len(b), b[0].Name)
	return i
}

func sorted(names []string) []string { return slices.SortedFunc(slices.Values(names), words.Compare) }

// incident is a one-way cut if the group's packets still arrive, and otherwise a failure.
func (l losses) incident(group []string) Incident {
	i := Incident{Kind: Failed, From: group, FromLabel: l.label(group), Lost: group, Since: l.byName[group[0]].Since}
	i.Evidence = l.byName[group[0]].Evidence
	heard := 0
	for _, name := range group {
		m := l.byName[name]
		if m.Evidence != i.Evidence {
			i.Evidence = ""
		}
		if m.Heard {
			heard++
		}
		if m.Since.Before(i.Since) {
			i.Since = m.Since
		}
	}
	if heard >= min(EnoughHeard, (len(group)+1)/2) && l.quietFor(group) == 0 {
		i.Kind, i.From, i.To, i.Directed, i.Measured = OneWay, sorted(l.side), group, true, heard
		i.FromLabel, i.ToLabel = Others, i.FromLabel
	}
	return i
}

// quietFor returns for how long no member of a group has been heard, if some were after their loss. Otherwise it is 0.
func (l losses) quietFor(group []string) time.Duration {
	var all []time.Duration
	for _, name := range group {
		if m := l.byName[name]; m.Heard {
			all = append(all, m.QuietFor)
		}
	}
	if all == nil {
		return 0
	}
	return slices.Min(all)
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
	if i.Evidence == cause.Refused {
		i.Message = fmt.Sprintf("the processes of the other %d members were gone, unless a firewall rejected %s", len(group), side)
	}
	i.FromLabel, i.ToLabel = l.label(i.Side), Others
	if i.Kind == OneWay {
		i.Message = fmt.Sprintf("%s is cut off one way: packets from the other %d members arrive, but no answers", side, len(group))
	}
	return i
}

func (l losses) describeGroup(group []string) Incident {
	i, name := l.incident(group), l.exact(group)
	failed, conclusion := " have failed or are unreachable", i.Evidence.Conclusion()
	if conclusion != "" {
		failed = " have failed (" + i.Evidence.GroupConclusion() + ")"
	}
	switch {
	case i.Kind == OneWay && i.Measured < len(group): // the rest may be dead
		i.Message = fmt.Sprintf("%s do not answer; some of them can still send, so packets to those may be lost", l.Describe(group))
	case i.Kind == OneWay: // or a process that ran for a moment has sent those packets
		i.Message = fmt.Sprintf("no answer comes from %s, which can still send: packets from the others may be lost", l.Describe(group))
	case len(group) == 1 && conclusion != "":
		i.Message = group[0] + " has failed: " + conclusion
	case len(group) == 1:
		i.Message = group[0] + " has failed or is unreachable"
	case strings.Contains(name, "="):
		i.Message = fmt.Sprintf("all %d members with %s%s", len(group), name, failed)
	case name != "":
		i.Message = fmt.Sprintf("all %d members in %s%s", len(group), name, failed)
	default:
		i.Message = fmt.Sprintf("%d members%s: %s", len(group), failed, list(group))
	}
	if quiet := l.quietFor(group); quiet > 0 {
		i.Message += " (last heard " + cause.Span(quiet) + " ago)"
	}
	return i
}
