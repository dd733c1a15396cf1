package heal

import (
	"math"
	"slices"
	"sort"
	"time"
)

// The time to heal a partition must not grow with the names that died earlier. So the regular attempts go to the
// members that failed last, and the rest share a second attempt in each turn.

const (
	// accusedBeside and triedBeside bound how many members a burst pings and then tries, beside those that failed
	// together with the one that responded.
	accusedBeside, triedBeside = 128, 16
	// cutOffAttempts is the number of second attempts on a node that has lost most of its cluster.
	cutOffAttempts = 8
)

// splitRecent parts the members that failed within the window before the last failure from the rest, which it sorts
// newest first. Ephemeral members are expected to stay away, so they are recent only if there are no others.
func splitRecent(failed []Target, window time.Duration) (recent, rest []Target) {
	if len(failed) == 0 {
		return nil, nil
	}
	last := slices.MinFunc(failed, likelierFirst)
	for _, t := range failed {
		if t.ephemeral == last.ephemeral && last.Since.Sub(t.Since) <= window {
			recent = append(recent, t)
		} else {
			rest = append(rest, t)
		}
	}
	sort.SliceStable(rest, func(i, j int) bool { return likelierFirst(rest[i], rest[j]) < 0 })
	return recent, rest
}

func likelierFirst(a, b Target) int {
	switch {
	case a.ephemeral == b.ephemeral:
		return b.Since.Compare(a.Since)
	case a.ephemeral:
		return 1
	}
	return -1
}

// pickEarlier picks among the rest of splitRecent. The member at rank r is picked with a probability of about 1/r, so
// a partition that a few later failures have displaced is still tried often, and no member is starved.
func (p *plan) pickEarlier(rest []Target) Target {
	rank := int(math.Pow(float64(len(rest)+1), p.rng.Float64())) - 1
	t := rest[min(rank, len(rest)-1)]
	t.stream = p.rng.IntN(streamShare) == 0
	return t
}

// nearest returns the members that failed within the window around a time, and up to beside others, closest first.
func nearest(failed []Target, at time.Time, window time.Duration, beside int) []Target {
	distance := func(t Target) time.Duration { return t.Since.Sub(at).Abs() }
	sorted := slices.Clone(failed)
	sort.SliceStable(sorted, func(i, j int) bool { return distance(sorted[i]) < distance(sorted[j]) })
	if far := slices.IndexFunc(sorted, func(t Target) bool { return distance(t) > window }); far >= 0 {
		return sorted[:min(len(sorted), far+beside)]
	}
	return sorted
}
