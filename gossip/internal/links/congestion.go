package links

import (
	"context"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

// If all of a node's links lose packets, the cause is its own interface or a congested network. Measuring each link
// with hundreds of echoes would add to the loss and name no culprit. A host with a bad interface is still found,
// because each of its peers has only that one bad link.

const (
	// With 5% loss in each direction, two of four controls lose one of their echoes 9 times in 10.
	controlLinks  = 4
	controlEchoes = 12
	// A finding of general loss holds for shortestRest probe intervals, and twice as long each time it is confirmed.
	shortestRest, longestRest = 60, 480
	// In a large cluster, the opposite finding holds for the test that confirms a problem.
	clearedFor = 20
)

// generalLoss is the latest finding that other links lose packets too.
type generalLoss struct {
	until   time.Time
	rest    time.Duration
	cleared time.Time // when the controls last showed no such loss
}

func (m *Monitor) resting() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Now().Before(m.general.until)
}

// lossIsGeneral reports whether the links to other members than this one lose packets too.
func (m *Monitor) lossIsGeneral(ctx context.Context, suspect membership.Member) bool {
	if m.resting() {
		return true
	}
	m.mu.Lock()
	cleared := m.general.cleared
	m.mu.Unlock()
	if time.Since(cleared) < clearedFor*m.cfg.ProbeInterval && m.host.Known() > maxFanOut {
		return false
	}
	confirmed := m.Confirmed()
	others := slices.DeleteFunc(m.others(suspect.Name), func(o membership.Member) bool {
		return o.Via != "" || o.State != membership.Alive || confirmed[o.Name].Silent()
	})
	controls := random.Some(others, controlLinks)
	lossy := make([]bool, len(controls))
	var all sync.WaitGroup
	for i, control := range controls {
		all.Go(func() {
			if !m.host.PaceDiagnosis(ctx, controlEchoes) {
				return
			}
			answered := len(link.Answered(m.echo(ctx, control.Name, controlEchoes, m.cfg.ProbeTimeout)))
			lossy[i] = answered > 0 && answered < controlEchoes // a silent control may be down, or plain memberlist
		})
	}
	all.Wait()
	lost := len(slices.DeleteFunc(lossy, func(is bool) bool { return !is }))
	general := lost > 0 && lost >= min(2, len(controls))

	m.mu.Lock()
	defer m.mu.Unlock()
	rest := min(max(2*m.general.rest, shortestRest*m.cfg.ProbeInterval), longestRest*m.cfg.ProbeInterval)
	m.general = generalLoss{cleared: time.Now()}
	if general {
		m.general = generalLoss{until: time.Now().Add(rest), rest: rest}
	}
	return general
}

// postpone puts a link's test off until the finding of general loss has expired.
func (m *Monitor) postpone(member string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[member]; p != nil {
		p.due = m.general.until
	}
}

// lossMemory is how many routine probes RecentLoss covers.
const lossMemory = 120

// cutAfter lost probes in a row show a cut link, also one that is repaired before its test. Light loss has such a run
// once in 300 probes at most.
const cutAfter = 3

type lostProbe struct {
	member string
	number uint64 // of Totals.Probes
	closed bool   // a later probe of the member was answered
	cut    bool
}

// noteLossLocked records the outcome of a routine probe.
func (m *Monitor) noteLossLocked(member string, answered, broken bool) {
	if !answered {
		m.lost = append(m.lost, lostProbe{member: member, number: m.totals.Probes})
	}
	var run []*lostProbe
	for i := range m.lost {
		if p := &m.lost[i]; p.member == member && !p.closed {
			run = append(run, p)
		}
	}
	for _, p := range run {
		p.closed = answered
		p.cut = p.cut || broken || len(run) >= cutAfter
	}
}

// excuseLosses forgets the lost probes that are old, or that a failure, a restart or a cut link explains.
func (m *Monitor) excuseLosses() {
	view := m.host.View()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lost = slices.DeleteFunc(m.lost, func(p lostProbe) bool {
		member, _ := view.Member(p.member)
		steady := member.State == membership.Alive && time.Since(member.Since) > 2*m.confirmAfter()
		return !steady || member.Via != "" || m.totals.Probes-p.number >= lossMemory
	})
}

// RecentLoss returns how many of the latest routine probes were lost on links that otherwise work.
func (m *Monitor) RecentLoss() (lost, probes int) {
	m.excuseLosses()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.lost {
		if !p.cut {
			lost++
		}
	}
	return lost, int(min(m.totals.Probes, lossMemory))
}
