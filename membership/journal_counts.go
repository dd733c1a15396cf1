package membership

import (
	"slices"
	"time"
)

// Counts are totals of the evidence seen since startup, with or without Config.Verdicts.
type Counts struct {
	Accusations        uint64 // each accuser counts once per member and incarnation
	Refutations        uint64
	TestimoniesHeard   uint64 // new testimonies from other witnesses
	TestimoniesRefused uint64 // from nodes that are not witnesses in this view, or are over their rate limit
	// Detection is a histogram of the time from the first accusation to the failure. Detection[i] counts failures that
	// took at most DetectionBounds()[i], and the last bucket those that exceeded all bounds.
	Detection    [len(detectionBounds) + 1]uint64
	DetectionSum time.Duration
}

var detectionBounds = [...]time.Duration{
	500 * time.Millisecond, time.Second, 1500 * time.Millisecond, 2 * time.Second, 3 * time.Second, 4 * time.Second, 5 * time.Second,
	7500 * time.Millisecond, 10 * time.Second, 15 * time.Second, 20 * time.Second, 30 * time.Second, time.Minute, 2 * time.Minute,
}

// DetectionBounds returns the upper bounds of Counts.Detection, ascending. The slice is the caller's.
func DetectionBounds() []time.Duration { return slices.Clone(detectionBounds[:]) }

// Counts returns the counts so far.
func (c *Core) Counts() Counts { return c.totals.counts }

// count keeps the counts in step with the journal.
func (n *Counts) count(kind EntryKind, via Source) {
	switch {
	case kind == EntryAccused:
		n.Accusations++
	case kind == EntryRefuted:
		n.Refutations++
	case kind == EntryTestified && via == SourceInbound:
		n.TestimoniesHeard++
	}
}

// detected adds a detection time to the histogram.
func (n *Counts) detected(took time.Duration) {
	i, _ := slices.BinarySearch(detectionBounds[:], took)
	n.Detection[i]++
	n.DetectionSum += took
}

// Tally counts the outcomes of accusations since startup.
type Tally struct {
	Testimonies uint64 // this node's own
	Abstentions uint64 // probes in which this node's controls were silent too
	Verdicts    uint64
	Overturned  uint64 // verdicts after which the member proved itself alive; concurrent ones count once
	HeldBack    uint64 // failures reported by memberlist that were held back
	Spared      uint64 // held-back failures that never reached subscribers
	Probations  uint64 // probations for flapping or for answering few probes
	Unreliable  uint64 // probations for answering few probes
}

// Tally returns the counts so far. They stay 0 without Config.Verdicts.
func (c *Core) Tally() Tally { return c.totals.tally }
