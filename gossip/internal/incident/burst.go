package incident

import (
	"slices"
	"time"
)

// A cluster that has run for a day lists many failures that have nothing to do with each other. Taken together, they
// look like a lost subnet or a cut. So the failures are split into bursts by their times, and only a burst that stands
// out from the others has a sentence of its own in a status. TestOldFailures has the cases.
//
// A series of more than 30 s is split where it has gaps of over 10 s, then 3 s, then 1 s. A burst stands out if it has
// at least twice the size of the fifth largest.

const (
	// together is how long the failures from one fault may take. A longer series is split at ever shorter gaps, down to
	// leastGap.
	together = 30 * time.Second
	leastGap = time.Second
	// lateGap is the shortest gap between two bursts of Late members. memberlist alone takes up to 8 s for each.
	lateGap = 15 * time.Second
	// routineAfter bursts of some size make that size routine, as when hosts are replaced in batches.
	routineAfter = 5
)

// burst is a series of lost members, latest first.
type burst []Member

func latestFirst(a, b Member) int { return b.Since.Compare(a.Since) }

func (b burst) began() time.Time { return b[len(b)-1].Since }

func (b burst) names() (names []string) {
	for _, m := range b {
		names = append(names, m.Name)
	}
	return sorted(names)
}

// joinedAfter is false for a member that this node has known only as lost.
func (m Member) joinedAfter(t time.Time) bool {
	return m.FirstSeen.After(t) && m.FirstSeen.Before(m.Since)
}

// bursts groups the members that were lost together, latest first.
func bursts(lost []Member) []burst {
	slices.SortStableFunc(lost, latestFirst)
	return burst(lost).split(together)
}

func (b burst) split(gap time.Duration) (all []burst) {
	for len(b) > 0 {
		end := 1
		for end < len(b) && follows(b[end-1], b[end], gap) {
			end++
		}
		part := b[:end]
		if part[0].Since.Sub(part.began()) > together && gap/3 >= leastGap {
			all = append(all, part.split(gap/3)...)
		} else {
			all = append(all, part)
		}
		b = b[end:]
	}
	return all
}

// follows reports whether one fault may have cost both members.
func follows(later, earlier Member, gap time.Duration) bool {
	if gap < together && later.Silent != earlier.Silent { // a cut amid a long series of crashes
		return false
	}
	if later.Late && earlier.Late {
		gap = max(gap, lateGap)
	}
	return later.Since.Sub(earlier.Since) <= gap && !later.joinedAfter(earlier.Since)
}

// splitRoutine returns the bursts that stand out, and the members of the others if there are several.
func splitRoutine(all []burst) (distinct []burst, scattered burst) {
	usual := routineSize(all)
	var routine []burst
	mayBeCut := slices.IndexFunc(all, burst.silent) // its time cannot tell a cut from one more dead host
	for i, b := range all {
		running := slices.ContainsFunc(b, func(m Member) bool { return m.Heard })
		if len(b) >= 2*usual || running || i == mayBeCut {
			distinct = append(distinct, b)
		} else {
			routine = append(routine, b)
		}
	}
	if len(routine) < 2 {
		return all, nil
	}
	return distinct, slices.Concat(routine...)
}

func routineSize(all []burst) int {
	if len(all) < routineAfter {
		return 1
	}
	largestFirst := slices.SortedFunc(slices.Values(all), func(a, b burst) int { return len(b) - len(a) })
	return len(largestFirst[routineAfter-1])
}

func (b burst) silent() bool { return slices.ContainsFunc(b, func(m Member) bool { return m.Silent }) }
