package roll

import (
	"math"
	"math/bits"
)

// Round numbers a round, and may wrap around. Its last four bits are the binary logarithm of the number of segments, so
// nodes that agree on the round agree on the segments.
type Round uint32

const (
	step = 1 << 4
	// echoRounds is by how many rounds a slow node's pages may lag without calling for a new round.
	echoRounds = 4
)

func (r Round) depth() int { return int(r % step) }

func depthFor(members int) int { return min(bits.Len(uint(max(members-1, 0)/segmentSize)), step-1) }

// Next returns the round that continues r.
func (r Round) Next() Round { return r + step }

// Fresh returns the first round of a new event. It skips some numbers, so that the other side of a partition does not
// take it for an echo.
func (r Round) Fresh(members int) Round {
	return r - r%step + 2*echoRounds*step + Round(depthFor(members))
}

// After reports whether r is later than other.
func (r Round) After(other Round) bool { return int32(r-other) > 0 }

// Echoes reports whether r is the latest round, or one just before it.
func (r Round) Echoes(latest Round) bool { return latest-r < echoRounds*step }

// Fits reports whether the round's segments suit a roster of that size. That bounds a sheet, whatever a peer sends.
func (r Round) Fits(members int) bool {
	off := r.depth() - depthFor(members)
	return -1 <= off && off <= 1
}

// Sends returns how many turns a node has in a round to send its pages. A mark reaches all of n nodes after
// about 2 ln n sends, and the probes' marks come after a quarter of the round.
func Sends(members int) int { return max(12, int(3.6*math.Log(float64(members)))) }

// Fanout returns to how many members a node sends at that turn. The second half of a round makes up for packet loss, or
// saves what a complete sheet does not need.
func (s *Sheet) Fanout(turn int) int {
	switch {
	case 2*turn < Sends(len(s.marks)):
		return 1
	case s.counts[Unknown] > 0:
		return 2
	}
	return turn % 2
}

// Burst is to how many members a node sends at once when it joins a round, or learns that a silent member is back.
const Burst = 3

// Pick returns the index of a recipient other than self, or -1. It prefers members that are present, or that have no
// mark and are listed as running. One pick in six is blind, so that the round reaches members that have just returned.
func (s *Sheet) Pick(random uint64, self int, listed func(i int) bool) int {
	const tries, blindEvery = 16, 6
	others, pick := uint64(len(s.marks)-1), -1
	blind := random%blindEvery == 0
	for try := uint64(1); try <= tries && others > 0; try++ {
		pick = (self + 1 + int(fold(fold(random, try), try)%others)) % len(s.marks)
		if m := s.marks[pick]; blind || m == Present || m == Unknown && listed(pick) {
			break
		}
	}
	return pick
}
