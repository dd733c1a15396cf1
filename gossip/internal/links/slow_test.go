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
	stall     time.Duration // of this node, before each ping leaves
	pings     atomic.Int32
}

func (h *lateHost) PaceDiagnosis(context.Context, int) bool { return !h.congested }

func (h *lateHost) Ping(context.Context, membership.Member, time.Duration) (time.Duration, bool) {
	h.pings.Add(1)
	time.Sleep(h.stall)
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
		if tests, most := int(h.pings.Load())/slowPings, budget/fastTestEvery; tests < most/2 || tests > most {
			t.Errorf("%d tests in %v, want %d to %d", tests, time.Since(began), most/2, most)
		}
	})
}

func TestConfirmationsWithoutAResultBackOffAndLeaveTheBudgetAlone(t *testing.T) {
	for _, congested := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			h, m := newLateHost(t)
			h.probeLate(m, 0)
			paid := m.slowTestsPaid
			h.congested = congested
			for range 360 {
				h.probeLate(m, 2*time.Second)
			}
			if tests := h.pings.Load() / slowPings; !congested && (tests < 6 || tests > 12) {
				t.Errorf("%d tests in an hour, want 6 to 12", tests)
			}
			if !m.slowTestsPaid.Equal(paid) {
				t.Errorf("congested %v: the tests have refunded %v", congested, paid.Sub(m.slowTestsPaid))
			}
			h.congested = false
			h.probeLate(m, 0)
			if state := m.Confirmed()["peer"]; congested && state != link.Slow {
				t.Errorf("after the congestion, the link is %v", state)
			}
		})
	}
}

func TestCanceledConfirmationDelaysNoOtherTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, m := newLateHost(t)
		h.probeLate(m, 0)
		for range 10 {
			h.probeLate(m, 2*time.Second)
			m.noteProbe("peer", lateTrip, true)
			m.noteProbe("peer", 0, false)
			if wait := time.Until(m.peers["peer"].due); wait > 3*time.Second {
				t.Fatalf("the test of a lost probe waits for %v", wait)
			}
		}
	})
}

func TestConfirmedSlowLinkIsNotTestedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, m := newLateHost(t)
		for range 20 {
			h.probeLate(m, 0)
		}
		if tests := h.pings.Load() / slowPings; tests != 2 {
			t.Errorf("%d tests, want 2", tests)
		}
	})
}

func TestStalledNodeFindsNoSlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, m := newLateHost(t)
		h.stall = lateTrip
		h.probeLate(m, 0)
		if state := m.stateOf("peer"); h.pings.Load() != slowPings || state == link.Slow {
			t.Errorf("after %d pings, the link is %v", h.pings.Load(), state)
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
