// Package budget bounds what a node sends to single members, beside gossip. It is a handful of packets for a crash; so that the loss of half a cluster does not
// become a storm, a node sends no more than Burst at once and Rate a second for one purpose, and leaves the rest to gossip.
package budget

import "time"

// Burst is how many packets may be sent at once.
const Burst = 64

// Rate is how many more may be sent each second.
const Rate = 32

// Budget is what may still be sent. Its zero value allows Burst; it is not safe for concurrent use.
type Budget struct {
	spent float64
	at    time.Time // when spent was counted
}

// Take says whether that many packets may be sent now, and counts them if so.
func (b *Budget) Take(packets int, now time.Time) bool {
	b.spent = max(0, b.spent-Rate*now.Sub(b.at).Seconds())
	b.at = now
	if b.spent+float64(packets) > Burst {
		return false
	}
	b.spent += float64(packets)
	return true
}
