package link

import (
	"math"
	"time"
)

// The buckets grow by a fourth root of two, from 16 µs to 17 s, so a quantile is off by 9% at most.
const (
	shortestTrip       = 16 * time.Microsecond
	bucketsPerDoubling = 4
	buckets            = 80
	// halveAt makes old probes fade: a node sends this many in about 18 hours.
	halveAt = 1 << 16
)

// Histogram is the loss and round-trip distribution of a node's probes, in constant space.
type Histogram struct {
	Probes, Lost int
	counts       [buckets]uint32
}

// Add counts a round-trip time, or Lost.
func (h *Histogram) Add(rtt time.Duration) {
	if h.Probes >= halveAt {
		h.Lost /= 2
		h.Probes = h.Lost
		for i := range h.counts {
			h.counts[i] /= 2
			h.Probes += int(h.counts[i])
		}
	}
	h.Probes++
	if rtt == Lost {
		h.Lost++
		return
	}
	doublings := math.Log2(float64(max(rtt, shortestTrip)) / float64(shortestTrip))
	h.counts[min(int(doublings*bucketsPerDoubling), buckets-1)]++
}

// Quantile returns the round-trip time that this share of the answered probes did not exceed; 0 if there are none.
func (h *Histogram) Quantile(share float64) time.Duration {
	rank, seen := max(1, int(math.Ceil(share*float64(h.Probes-h.Lost)))), 0
	for i, count := range h.counts {
		if seen += int(count); seen >= rank {
			return time.Duration(float64(shortestTrip) * math.Exp2((float64(i)+0.5)/bucketsPerDoubling))
		}
	}
	return 0
}
