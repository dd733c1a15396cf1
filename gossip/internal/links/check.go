package links

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/incident"
	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

// A check is the short test of an inquiry. It finds only whether a link is cut, and costs one packet if it is not.

const (
	checkTimeout = 4 * time.Second
	checkEchoes  = 3 // after the first
	maxChecks    = 8 // requesters at a time
	maxHints     = 12
)

// checkRun is the latest request of one member.
type checkRun struct {
	id      uint64
	began   time.Time
	done    bool
	outcome []wireLink
}

// hints returns some of the live members that this node believes itself cut off from.
func (m *Monitor) hints() (peers []string) {
	confirmed := m.Confirmed()
	for _, member := range m.others("") {
		state := confirmed[member.Name]
		if member.Via != "" || state == link.Broken || state == link.OneWay {
			peers = append(peers, member.Name)
		}
	}
	peers = random.Some(peers, maxHints)
	size := 0
	return slices.DeleteFunc(peers, func(name string) bool {
		size += len(name)
		return size > shortBytes/3
	})
}

// checkResponse returns the outcome of the requested checks. If there is none yet, it has them started.
func (m *Monitor) checkResponse(from string, request message) message {
	if len(request.Peers) == 0 {
		return message{Peers: m.hints()}
	}
	m.mu.Lock()
	maps.DeleteFunc(m.checks, func(_ string, c *checkRun) bool { return time.Since(c.began) > 2*checkTimeout })
	run := m.checks[from]
	if run != nil && run.id == request.ID && run.done {
		m.mu.Unlock()
		return message{Links: run.outcome, Peers: m.hints()}
	}
	start := len(m.checks) < maxChecks
	if run != nil {
		start = run.done
	}
	if start {
		run = &checkRun{id: request.ID, began: time.Now()}
		m.checks[from], m.checkedAt = run, run.began
	}
	m.mu.Unlock()
	if start {
		m.host.Go(func(ctx context.Context) { m.runChecks(ctx, run, request.Peers) })
	}
	return message{Busy: true}
}

func (m *Monitor) runChecks(ctx context.Context, run *checkRun, peers []string) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	_, pauses, _ := m.pauses.list()
	outcomes := make([]wireLink, min(len(peers), incident.MaxTests))
	var all sync.WaitGroup
	for i := range outcomes {
		if member, known := m.host.View().Member(peers[i]); known && !member.Local {
			all.Go(func() {
				if o := m.check(ctx, member); ctx.Err() == nil {
					o.Peer, o.Since, o.At = member.Name, run.began, time.Now()
					outcomes[i] = encodeLink(o, o.At)
				}
			})
		}
	}
	all.Wait()
	m.pauses.awake(time.Now())
	_, after, _ := m.pauses.list()
	m.mu.Lock()
	defer m.mu.Unlock()
	run.outcome = slices.DeleteFunc(outcomes, func(w wireLink) bool { return w.State == 0 || after != pauses })
	run.done = true
}

// check returns no state if the outcome is in doubt. A link is cut only if the peer says so through a relay, and a late
// answer still counts until then. So a slow or paused peer is not taken for a cut.
func (m *Monitor) check(ctx context.Context, member membership.Member) (o link.Observation) {
	began := time.Now()
	silence, answer := context.WithCancel(ctx)
	defer answer()
	id, done := m.await(func(from string, _ message) {
		if from == member.Name {
			answer()
		}
	})
	defer done()
	echo := func(count int, spacing time.Duration) {
		for i := 0; i < count && silence.Err() == nil; i++ {
			m.send(member.Name, message{Type: typeEcho, ID: id})
			wait.For(silence, spacing)
		}
	}
	if !m.host.PaceRequested(ctx, 1) {
		return o
	}
	sent := time.Now()
	echo(1, 2*pingSpacing)
	if silence.Err() == nil && m.host.PaceRequested(silence, checkEchoes+budget.DialCost) {
		var t link.Test
		var dialing sync.WaitGroup
		dialing.Go(func() { t.TCPWorks = m.cfg.TCP && m.host.PingTCP(silence, member, grace) })
		echo(checkEchoes, pingSpacing/2)
		t.Replied, t.HearsUs = m.query(silence, member, began, true)
		dialing.Wait()
		t.HeardFrom = m.host.LastHeard(member).After(began)
		if t.Replied && !(t.HearsUs && t.HeardFrom) {
			o = link.Classify(t, m.cfg.slow())
		}
	}
	if silence.Err() == nil || ctx.Err() != nil {
		return o
	}
	if member.Via != "" {
		m.retestRelayed()
	}
	return link.Observation{State: link.OK, RTT: time.Since(sent)}
}

// retestRelayed follows the recovery of one cut link, because the others have probably recovered too. It stops at the
// first that has not.
func (m *Monitor) retestRelayed() {
	if !m.retesting.CompareAndSwap(false, true) {
		return
	}
	m.host.Go(func(ctx context.Context) {
		defer m.retesting.Store(false)
		relayed := slices.DeleteFunc(m.others(""), func(o membership.Member) bool { return o.Via == "" })
		for _, member := range random.Shuffled(relayed) {
			if direct, _ := m.host.TestRoute(ctx, member); !direct {
				return
			}
			m.mu.Lock()
			if p := m.peers[member.Name]; p != nil && p.State.Silent() {
				p.testBy(time.Now())
			}
			m.mu.Unlock()
		}
	})
}

// followRoutes calls retestRelayed when a relayed member has answered directly.
func (m *Monitor) followRoutes() {
	view := m.host.View()
	for _, name := range m.relayed {
		if member, _ := view.Member(name); member.State == membership.Alive && member.Via == "" {
			m.retestRelayed()
		}
	}
	m.relayed = slices.Collect(view.Relayed())
}
