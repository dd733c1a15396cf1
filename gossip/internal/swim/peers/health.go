package peers

import "sync"

// The engine's score of this node's own health rises with each probe that fails, whoever is to blame: when several members die at once, and while a
// partition lasts, it is as high as can be, and comes down by one with each probe that is answered. So a higher score is told to the core, which calls this node
// degraded for it, only when it has outlasted that.

// Health is the score as the core was told it. Its zero value is ready.
type Health struct {
	mu     sync.Mutex
	told   int // guarded by mu
	higher int // guarded by mu; how many answers in a row have come at a higher score
	least  int // guarded by mu; the lowest of those scores
}

// Note takes the score at which a probe was answered, and returns the one that counts and whether it is another than before. Scores are less than worst, so
// that many answers take a healthy node back to 0.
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
