package budget

import (
	"slices"
	"time"
)

// latePeers must answer late in a row to show congestion. Fewer may be slow themselves.
const latePeers = 3

// delays tells queueing from distance, as TCP does: by the mean and the deviation of earlier round trips (RFC 6298).
type delays struct {
	timeout         time.Duration // of a probe; an answer that takes twice as long is always late
	peak            time.Duration // the longest round trip, which fades with each answer
	mean, deviation time.Duration
	late            []string // the peers whose answers were late since the last timely one; at most latePeers
}

// note records a round trip, and reports whether it was timely.
func (d *delays) note(peer string, rtt time.Duration) bool {
	timely := rtt <= min(d.mean+4*d.deviation+d.timeout/5, 2*d.timeout)
	d.peak = max(rtt, d.peak-d.peak/16)
	gain := time.Duration(16)
	if timely {
		d.late = d.late[:0]
	} else {
		gain = 256 // a lasting change of the route is learned, and a queue is not
		if len(d.late) < latePeers && !slices.Contains(d.late, peer) {
			d.late = append(d.late, peer)
		}
	}
	if rtt <= 2*d.timeout {
		d.deviation += ((rtt - d.mean).Abs() - d.deviation) / gain
		d.mean += (rtt - d.mean) / gain
	}
	return timely
}
