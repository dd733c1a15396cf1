package links

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/links/link"
)

// narrowHost has a peer beyond a link that may drop large packets, and whose round trip can change between two echoes.
type narrowHost struct {
	echoingHost
	narrow bool
	trips  []time.Duration // of the next echoes that pass; the last one lasts
}

func (h *narrowHost) SendTestPacket(to string, topic uint8, body []byte) {
	if h.narrow && len(body) > 500 {
		return
	}
	if len(h.trips) > 0 {
		h.rtt, h.trips = h.trips[0], h.trips[1:]
	}
	h.echoingHost.SendTestPacket(to, topic, body)
}

func (*narrowHost) RelaysTo(string, bool) []string { return nil }

// newNarrowHost returns a host whose link to its peer is on record as one with a wrong MTU.
func newNarrowHost(t *testing.T, narrow bool, trips []time.Duration) *narrowHost {
	h := &narrowHost{narrow: narrow, trips: trips}
	h.view, h.loses = viewOf(t, "peer"), func() bool { return false }
	cfg := Config{ProbeInterval: time.Second, ProbeTimeout: 400 * time.Millisecond, MaxMessage: 1200}
	h.monitor = Component(h, cfg).API.(*Monitor)
	h.monitor.record(link.Observation{Peer: "peer", State: link.LargeLost, At: time.Now()}, true)
	return h
}

func TestDelayDuringAProbeEndsNoWrongMTU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		firstRound := slices.Repeat([]time.Duration{time.Millisecond}, link.Rounds[0])
		h := newNarrowHost(t, true, append(firstRound, time.Second))
		h.monitor.probe(t.Context())
		time.Sleep(time.Minute)
		if got := h.monitor.Confirmed()["peer"]; got != link.LargeLost {
			t.Errorf("the link is reported as %v", got)
		}
	})
}

func TestWrongMTUEndsOnlyWhenALargePacketPasses(t *testing.T) {
	const fast, slow, late = time.Millisecond, 300 * time.Millisecond, time.Second
	for name, c := range map[string]struct {
		narrow bool
		trips  []time.Duration
		want   link.State
	}{
		"repaired":                       {false, []time.Duration{fast}, 0},
		"repaired, and slow":             {false, []time.Duration{slow}, link.Slow},
		"slow":                           {true, []time.Duration{slow}, link.LargeLost},
		"a delay begins during the test": {true, []time.Duration{fast, late}, link.LargeLost},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newNarrowHost(t, c.narrow, c.trips)
				h.monitor.recheck(t.Context(), "peer", link.LargeLost)
				time.Sleep(time.Minute)
				if got := h.monitor.Confirmed()["peer"]; got != c.want {
					t.Errorf("the link is reported as %v, want %v", got, c.want)
				}
			})
		})
	}
}
