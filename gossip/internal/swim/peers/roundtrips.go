package peers

import (
	"errors"
	"math"
	"net"
	"time"
)

// A late answer comes from a distant member or from a slow process. Distance is predictable, so probes can wait for it.
// A slow process must keep the usual probes, or it is withdrawn more often (the trial "dead-among-slow"). The TCP
// handshake tells the two apart: the kernel completes it however slow the process is, so it measures the network alone.

// roundTrips are a member's round-trip times since it joined.
type roundTrips struct {
	last micros // of the last probe that it answered
	// network is the part that the network can account for: the last handshake, or any shorter round trip since. A
	// probe that times out dials, so a route that has become longer is measured again.
	network millis
	dialed  bool // otherwise network is only the shortest round trip
}

// micros is a duration in half the space of a time.Duration. It is 0 for unknown.
type micros uint32

// microsOf rounds up, so that no measurement becomes 0.
func microsOf(d time.Duration) micros {
	return micros(min((d + time.Microsecond - 1).Microseconds(), math.MaxUint32))
}

func (m micros) duration() time.Duration { return time.Duration(m) * time.Microsecond }

// millis is a coarser micros.
type millis uint16

// millisOf rounds up, as microsOf does.
func millisOf(d time.Duration) millis { return millis(min(d.Milliseconds()+1, math.MaxUint16)) }

func (m millis) duration() time.Duration { return time.Duration(m) * time.Millisecond }

// Answered notes the round-trip time of a probe.
func (b *PeerTable) Answered(name string, rtt time.Duration) {
	b.editTrips(name, func(t *roundTrips) {
		t.last = microsOf(rtt)
		if t.network == 0 || millisOf(rtt) < t.network {
			t.network = millisOf(rtt)
		}
	})
}

// Dialed notes how long an attempt to connect to the member took, and its error. A timeout may be shorter than the
// round trip, so only the member's answers bound its distance then.
func (b *PeerTable) Dialed(name string, took time.Duration, err error) {
	network := millisOf(took)
	if netErr, ok := errors.AsType[net.Error](err); ok && netErr.Timeout() {
		network = math.MaxUint16
	}
	b.editTrips(name, func(t *roundTrips) {
		t.network, t.dialed = network, true
	})
}

func (b *PeerTable) editTrips(name string, edit func(*roundTrips)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil && e.held() {
		edit(&e.trips)
	}
}

func (b *PeerTable) tripsOf(name string) roundTrips {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries.get(name); e != nil {
		return e.trips
	}
	return roundTrips{}
}

// RTT returns the round-trip time of the last probe that the member answered; false when there was none since it
// joined.
func (b *PeerTable) RTT(name string) (time.Duration, bool) {
	last := b.tripsOf(name).last
	return last.duration(), last != 0
}

// Distant returns the member's round-trip time, and reports whether that is near the probe timeout or above it, with
// the network accounting for most of it.
func (b *PeerTable) Distant(name string, timeout time.Duration) (time.Duration, bool) {
	t := b.tripsOf(name)
	rtt := t.last.duration()
	network := t.network.duration()
	if !t.dialed { // round trips around the timeout are not worth a connection to each member
		network = min(network, timeout*5/8)
	}
	return rtt, rtt > timeout*3/4 && network > rtt/2
}
