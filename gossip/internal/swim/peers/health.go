package peers

import "sync"

// memberlist's health score rises with every failed probe, whichever side is at fault. It reaches its maximum when
// several members die at once or during a partition, and drops by one with each ack. The core calls this node degraded
// for a high score, so an increase is reported only once it has outlasted that recovery.

// Health is the score as reported to the core. Its zero value is ready.
type Health struct {
	mu     sync.Mutex
	told   int // guarded by mu
	higher int // guarded by mu; how many answers in a row have come at a higher score
	least  int // guarded by mu; the lowest of those scores
}

// Note records the score at an answered probe, and returns the score to report and whether it changed. Scores are below
// worst, so that many acks bring a healthy node back to 0.
func (h *Health) Note(score, worst int) (counts int, changed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.told
	switch {
	case score <= h.told:
		h.told, h.higher = score, 0
	case h.higher == 0:
		h.higher, h.least = 1, score
	default:
		h.higher, h.least = h.higher+1, min(h.least, score)
	}
	if h.higher >= worst {
		h.told, h.higher = h.least, 0
	}
	return h.told, h.told != before
}
