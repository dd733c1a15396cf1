package links

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

const lateTrip = 400 * time.Millisecond

// lateHost has a peer that answers after lateTrip, or when its pause ends.
type lateHost struct {
	udpOnlyHost
	resumes   time.Time
	congested bool
	pings     atomic.Int32
}

func (h *lateHost) PaceDiagnosis(context.Context, int) bool { return !h.congested }

func (h *lateHost) Ping(context.Context, membership.Member, time.Duration) (time.Duration, bool) {
	h.pings.Add(1)
	trip := max(time.Until(h.resumes), lateTrip)
	time.Sleep(trip)
	return trip, true
}

func newLateHost(t *testing.T) (*lateHost, *Monitor) {
	h := &lateHost{view: viewOf(t, "peer")}
	return h, Component(h, Config{ProbeInterval: time.Second, ProbeTimeout: 400 * time.Millisecond}).API.(*Monitor)
}

// probeLate notes a late routine probe, and runs the test that is due five seconds later, if any.
func (h *lateHost) probeLate(m *Monitor, pause time.Duration) {
	m.noteProbe("peer", lateTrip, true)
	time.Sleep(5 * time.Second)
	h.resumes = time.Now().Add(pause)
	m.startDueTest(time.Now())
	time.Sleep(5 * time.Second)
	synctest.Wait()
}

func TestSlowLinkIsConfirmedAfterACanceledTest(t *testing.T) {
	for name, c := range map[string]struct {
		pause     time.Duration
		congested bool
	}{"the peer pauses": {pause: 2 * time.Second}, "the node is congested": {congested: true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, m := newLateHost(t)
				h.probeLate(m, 0)
				m.slowTestsPaid = time.Now().Add(24 * time.Hour) // as if other peers kept using the budget
				h.congested = c.congested
				h.probeLate(m, c.pause)
				if state := m.Confirmed()["peer"]; state != 0 {
					t.Errorf("one test has confirmed the link as %v", state)
				}
				h.congested = false
				for range 4 {
					h.probeLate(m, 0)
				}
				if state := m.Confirmed()["peer"]; state != link.Slow {
					t.Errorf("after 40 s of late probes, the link is %v", state)
				}
			})
		})
	}
}

func TestPausingPeerIsNotSlowAndIsTestedRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, m := newLateHost(t)
		began := time.Now()
		for range 360 {
			h.probeLate(m, 2*time.Second)
		}
		if state := m.stateOf("peer"); state == link.Slow {
			t.Errorf("the link is %v", state)
		}
		budget := slowTestBurst*slowTestEvery + int(time.Since(began).Seconds())
		if tests, most := int(h.pings.Load())/slowPings, budget/fastTestEvery; tests == 0 || tests > most {
			t.Errorf("%d tests in %v, want 1 to %d", tests, time.Since(began), most)
		}
	})
}

func TestSlowPeerThatKeepsPausingIsTestedRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, m := newLateHost(t)
		h.probeLate(m, 0)
		began, paid := time.Now(), m.slowTestsPaid
		for range 100 {
			h.probeLate(m, 2*time.Second)
		}
		tests, most := int(h.pings.Load())/slowPings, 2+int(time.Since(began).Seconds())/confirmAgainAfter
		if tests > most || !m.slowTestsPaid.Equal(paid) {
			t.Errorf("%d tests, want at most %d; they changed the budget by %v", tests, most, paid.Sub(m.slowTestsPaid))
		}
	})
}

func TestPausesInRoundTrips(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		trips []time.Duration
		took  time.Duration
		want  bool
	}{
		"a slow link":             {[]time.Duration{300 * ms, 310 * ms, 290 * ms, 300 * ms}, 620 * ms, false},
		"the peer was paused":     {[]time.Duration{900 * ms, 800 * ms, 701 * ms, 602 * ms}, 902 * ms, true},
		"this node keeps pausing": {[]time.Duration{900 * ms, 902 * ms, 902 * ms, 902 * ms}, 1802 * ms, true},
	} {
		if got := showsPause(c.trips, c.took); got != c.want {
			t.Errorf("%s: a pause is shown: %v", name, got)
		}
	}
}
