package links

import (
	"context"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

// A node with hints alerts the observer: the first running member, by name, that acknowledges. Each side of a partition
// therefore has one, without an election. Releases up to 0.6.0 do not acknowledge, and are passed over.

const alertAttempts = 3

// alerts is the state of a node's alerts.
type alerts struct {
	since time.Time // of the hints; zero if there are none
	next  time.Time
}

// alertEvery keeps the alerts of a whole cluster at eight per second.
func alertEvery(members int) time.Duration {
	return max(10*time.Second, time.Duration(members)*time.Second/8)
}

func (m *Monitor) alertIfDue(now time.Time) {
	a := &m.alerts
	switch {
	case !m.HasHints(), m.readsLate(), !m.worthAnAlert():
		a.since = time.Time{}
	case a.since.IsZero(): // by the next tick, a member that has crashed is suspect and no hint
		a.since = now
	case !now.Before(a.next):
		a.next = now.Add(alertEvery(m.host.Known()))
		since := a.since
		m.goAlone(&m.alerting, func(ctx context.Context) { m.alert(ctx, since) })
	}
}

func (m *Monitor) alert(ctx context.Context, since time.Time) {
	acknowledged, acknowledge := context.WithCancel(ctx)
	defer acknowledge()
	id, done := m.await(func(string, message) { acknowledge() })
	defer done()
	for candidate := range m.host.View().All() {
		if candidate.Local {
			m.receiveAlert(candidate.Name, m.withHints(message{Age: time.Since(since).Milliseconds()}))
			return
		}
		gone := candidate.State == membership.Left || isLost(candidate)
		if gone || !m.host.Understands(candidate.Addr) {
			continue
		}
		for attempt := range alertAttempts {
			if !m.HasHints() || !m.host.PaceRequested(ctx, 1) {
				return
			}
			overdue := attempt > 0
			if overdue {
				m.host.Overdue(candidate.Name)
			}
			m.send(candidate.Name, m.withHints(message{Type: typeAlert, ID: id, Age: time.Since(since).Milliseconds(), Overdue: overdue}))
			if !wait.For(acknowledged, tick<<attempt) {
				return
			}
		}
		// The silence may be due to this node's own links, or to an overload that more observers would make worse.
		if m.hasObserver() || m.host.Strained() {
			return
		}
	}
}

// readsLate reports whether this node is slow itself. All its links then seem faulty, so it sends no alerts, repeats no
// tests, and is not the observer.
func (m *Monitor) readsLate() bool { return m.cfg.ReadsLate != nil && m.cfg.ReadsLate() }

// worthAnAlert reports whether the hints are more than lost packets. Measuring loss doubles the traffic of a lossy
// cluster, so that waits until somebody asks.
func (m *Monitor) worthAnAlert() bool {
	for _, state := range m.faultyLinks() {
		if state > link.NoAnswer && state != link.Lossy {
			return !m.resting() && (state.Silent() || !m.host.Strained()) // overload explains delays and failed dials
		}
	}
	_, deaf := m.hints()
	return len(deaf) > 0
}
