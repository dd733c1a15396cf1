package links

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/cause"
	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

// A verdict has the evidence of its own moment, and a host may have booted since. So `why` examines a member that is
// not alive when somebody asks. That is the first round of a link test, with a request for the member list in place of
// the ping by TCP: any agent answers that ping, but the list shows who has the address.

const (
	// examineTime is how long a silent member is awaited. With the wait for the budget, a reader waits examineLimit.
	examineTime, examineLimit = 1500 * time.Millisecond, 1900 * time.Millisecond
	// A result is reused for reuseTime, and at most maxExamined exist at once. That bounds what readers can send.
	reuseTime   = 2 * time.Second
	maxExamined = 16

	examinePings, examineRelays = 5, 3
)

// Presence is what a probe has found at a member's address.
type Presence string

// The results, from the strongest evidence to the weakest.
const (
	Answers      Presence = "answers"
	Replaced     Presence = "replaced" // something answers that is not the member
	AnswersByTCP Presence = "answers_tcp"
	Relayed      Presence = "relayed"
	OnlySends    Presence = "only_sends"
	Stalled      Presence = "stalled"
	Stopped      Presence = "stopped"
	Silent       Presence = "silent"
)

// Examination is the result of Examine.
type Examination struct {
	Presence Presence
	At       time.Time
	Occupant string // with Replaced, what answers instead, as a phrase
	// LastHeard is when a packet last came from the member's address, if that was after it was lost.
	LastHeard time.Time
}

// examination is one that runs, or whose result can be reused.
type examination struct {
	done   chan struct{}
	result Examination // written before done is closed; without a Presence if nothing can be said
}

// examinations are keyed by member.
type examinations struct {
	mu  sync.Mutex
	all map[string]*examination
}

// Examine probes a member now. It reports false if this node cannot do that in time, or was paused meanwhile.
func (m *Monitor) Examine(ctx context.Context, member membership.Member) (Examination, bool) {
	e := m.examinationOf(member)
	if e == nil {
		return Examination{}, false
	}
	select {
	case <-e.done:
		return e.result, e.result.Presence != ""
	case <-ctx.Done():
		return Examination{}, false
	}
}

// examinationOf starts one unless it exists. It returns nil if there is no room.
func (m *Monitor) examinationOf(member membership.Member) *examination {
	s := &m.examinations
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.all, func(_ string, e *examination) bool {
		select {
		case <-e.done:
			return time.Since(e.result.At) > reuseTime
		default:
			return false
		}
	})
	if e := s.all[member.Name]; e != nil || len(s.all) >= maxExamined {
		return e
	}
	e := &examination{done: make(chan struct{})}
	started := m.host.Go(func(ctx context.Context) {
		defer close(e.done)
		e.result = m.examine(ctx, member, examineLimit-examineTime)
		e.result.At = time.Now()
	})
	if !started {
		return nil
	}
	if s.all == nil {
		s.all = make(map[string]*examination)
	}
	s.all[member.Name] = e
	return e
}

// examine says nothing unless the budget allows it within that time.
func (m *Monitor) examine(parent context.Context, member membership.Member, payWithin time.Duration) Examination {
	paying, paid := context.WithTimeout(parent, payWithin)
	defer paid()
	if !m.host.PaceRequested(paying, examinePings+examineRelays+budget.DialCost) {
		return Examination{}
	}
	began := time.Now()
	_, pauses, _ := m.pauses.List()
	ctx, cancel := context.WithTimeout(parent, examineTime)
	defer cancel()

	var byUDP, relayed bool
	var byTCP cause.Occupant
	var all sync.WaitGroup
	all.Go(func() {
		byTCP = m.host.OccupantOf(ctx, member)
		if byTCP.Refused && m.refusesUDP(ctx, member, began) { // a host that refuses both needs no longer wait
			cancel()
		}
	})
	all.Go(func() {
		// Relays are asked late, because a member that answers or a host that refuses does not need them.
		if wait.For(ctx, grace) {
			relayed = m.host.PingVia(ctx, member, m.someRelays(member, examineRelays), examineTime-grace)
		}
	})
	byUDP = len(link.Answered(m.ping(ctx, member, examinePings, examineTime))) > 0
	if byUDP {
		cancel()
	}
	all.Wait()

	m.pauses.Awake(time.Now())
	if _, after, _ := m.pauses.List(); after != pauses || parent.Err() != nil {
		return Examination{}
	}
	var e Examination
	if heard := m.host.LastHeard(member); heard.After(member.Since.Add(time.Second)) {
		e.LastHeard = heard
	}
	refused := byTCP.Refused || m.host.Refused(member, began)
	sends := !e.LastHeard.IsZero() && m.heardLately(member)
	// A firewall can refuse packets for an agent that runs. But an agent that leaves goes on sending until it exits.
	runs := sends && (member.State != membership.Left || member.ForcedOut)
	switch {
	case byUDP:
		e.Presence = Answers
	case byTCP.Stranger != "":
		e.Presence, e.Occupant = Replaced, byTCP.Stranger
	case byTCP.Member:
		e.Presence = AnswersByTCP
	case relayed:
		e.Presence = Relayed
	case byTCP.Accepted:
		e.Presence = Stalled
	case refused && !runs:
		e.Presence = Stopped
	case sends:
		e.Presence = OnlySends
	default:
		e.Presence = Silent
	}
	return e
}

// refusesUDP gives the refusal of the first ping a moment to arrive.
func (m *Monitor) refusesUDP(ctx context.Context, member membership.Member, since time.Time) bool {
	return m.host.Refused(member, since) || (wait.For(ctx, pingSpacing/2) && m.host.Refused(member, since))
}

// someRelays returns the addresses of live members that can ping the member for this node.
func (m *Monitor) someRelays(member membership.Member, count int) (addrs []netip.AddrPort) {
	others := slices.DeleteFunc(m.others(member.Name), func(o membership.Member) bool { return o.Addr == member.Addr })
	for _, relay := range random.Some(others, count) {
		addrs = append(addrs, relay.Addr)
	}
	return addrs
}
