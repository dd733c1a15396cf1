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
				h.congested = c.congested
				h.probeLate(m, c.pause)
				if state := m.Confirmed()["peer"]; state != 0 {
					t.Errorf("one test has confirmed the link as %v", state)
				}
				h.congested = false
				h.probeLate(m, 0)
				if state := m.Confirmed()["peer"]; state != link.Slow {
					t.Errorf("after another late probe, the link is %v", state)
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
