package heal

import (
	"time"

	"heartbeat/membership"
)

// An attempt ends at the probe timeout, so a partition from members with longer round trips would never heal. The peer
// table forgets the round trip of a member that is gone. The healer therefore keeps the longest one, and waits for it
// in all attempts until no member is missing.

// longestAttempt bounds that wait, in probe intervals, as for a routine probe.
const longestAttempt = 3

// LostDistant records the round trip of a distant member that memberlist has given up.
func (h *Healer) LostDistant(rtt time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.farthest = max(h.farthest, rtt)
}

// timeout is how long an attempt waits for a failed member.
func (h *Healer) timeout() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return max(h.cfg.ProbeTimeout, min(h.farthest*3/2, longestAttempt*h.cfg.ProbeInterval))
}

// forgetDistance restores the usual timeout once all members are back.
func (h *Healer) forgetDistance(view *membership.View) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if view.Count(membership.Failed)+view.Count(membership.Suspect) == 0 {
		h.farthest = 0
	}
}
