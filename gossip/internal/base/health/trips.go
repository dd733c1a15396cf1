package health

import (
	"slices"
	"time"
)

const (
	// maxLatest is how many peers decide whether this node reads late.
	maxLatest = 5
	// lastingAnswers in a row must time out before a delay counts as lasting.
	lastingAnswers = 16
)

// roundTrips tells queueing from distance, as TCP does: by the mean and the deviation of earlier ones (RFC 6298).
type roundTrips struct {
	timeout         time.Duration // of a probe
	peak            time.Duration // the longest round trip, which fades with each answer
	mean, deviation time.Duration
	timedOut        int // answers in a row that came after the timeout

	// latest has one answer per peer, newest first. A single slow peer can give most answers: the ring successor gets
	// every second probe, and a slow member also gets the pings that this node relays.
	latest []answer
}

type answer struct {
	peer   string
	rtt    time.Duration
	queued bool // it took much longer than usual, and so did all answers since
}

func (t *roundTrips) note(peer string, rtt time.Duration) {
	queued := rtt > min(t.mean+4*t.deviation+t.timeout/5, 2*t.timeout)
	t.forget(peer)
	t.latest = slices.Insert(t.latest[:min(len(t.latest), maxLatest-1)], 0, answer{peer, rtt, queued})
	t.peak = max(rtt, t.peak-t.peak/16)
	t.timedOut++
	if rtt <= t.timeout {
		t.timedOut = 0
	}
	gain := time.Duration(256) // a lasting change of the route is learned, and a queue is not
	if !queued {
		gain = 16
		for i := range t.latest {
			t.latest[i].queued = false
		}
	}
	if rtt <= 2*t.timeout {
		t.deviation += ((rtt - t.mean).Abs() - t.deviation) / gain
		t.mean += (rtt - t.mean) / gain
	}
}

func (t *roundTrips) forget(peer string) {
	t.latest = slices.DeleteFunc(t.latest, func(a answer) bool { return a.peer == peer })
}

// queuedPeers counts the peers that have answered since the last timely answer.
func (t *roundTrips) queuedPeers() (peers int) {
	for _, a := range t.latest {
		if a.queued {
			peers++
		}
	}
	return peers
}

// mostTimedOut reports whether over two thirds of the latest peers answered after the timeout. A single peer cannot
// show which side is slow.
func (t *roundTrips) mostTimedOut() bool {
	late := 0
	for _, a := range t.latest {
		if a.rtt > t.timeout {
			late++
		}
	}
	return late > 1 && 3*late > 2*len(t.latest)
}
