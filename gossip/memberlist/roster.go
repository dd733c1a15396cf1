package memberlist

import (
	"bytes"
	"net/netip"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/swim"
	"heartbeat/membership"
)

// roster is the member list as the program sees it. Upstream supplies each member's address and metadata, and the
// detector decides whether it is up. Every change of the list is followed by its event before the next change.
//
// Lock order: upstream's node lock, delivery, the detector's lock, mu. The program is called under delivery alone or
// with upstream's lock, so it may call whatever needs only the last two.
type roster struct {
	conf          *Config
	self          string
	onUnreachable func(*Node, bool)
	claimLife     time.Duration // how long a claim to a name counts; 0 if claims are ignored
	detector      *swim.Detector
	wake          chan struct{} // holds a token while pending is not empty

	delivery sync.Mutex // serializes the program's callbacks

	mu      sync.Mutex
	members map[string]*member // guarded by mu
	shown   map[string]*Node   // guarded by mu; the program's list, whose nodes are immutable
	pending []string           // guarded by mu; members whose change may not have been delivered

	// own is this member's entry in upstream's table, through which programs set their metadata without a delegate.
	// Upstream writes that field only in UpdateNode, so it may be read while updates is 0.
	own     *Node // guarded by mu
	updates int   // guarded by mu; calls of UpdateNode in progress
}

type member struct {
	node   *Node // as upstream last reported it; immutable
	listed bool  // upstream holds it alive or suspect

	state       membership.State // 0 if the detector does not track it, as for an overlong name
	unreachable bool
	departure   Departure

	shownUnreachable bool
	queued           bool // it is in pending

	claim   netip.AddrPort // another address that has announced this name
	claimAt time.Time
}

func (m *member) up() bool {
	if m.state == 0 {
		return m.listed
	}
	return m.node != nil && (m.state == membership.Alive || m.state == membership.Suspect)
}

func newRoster(conf *Config, opts Options) *roster {
	r := &roster{
		conf: conf, self: conf.Name, onUnreachable: opts.OnUnreachable, wake: make(chan struct{}, 1),
		members: map[string]*member{}, shown: map[string]*Node{},
	}
	if conf.DeadNodeReclaimTime <= conf.GossipInterval { // else the program wants a failed member's name reserved
		r.claimLife = 30 * conf.ProbeInterval
	}
	return r
}

// update changes a member and queues it for run. It does not block.
func (r *roster) update(name string, change func(*member)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.members[name]
	if m == nil {
		m = new(member)
		r.members[name] = m
	}
	change(m)
	if !m.queued {
		m.queued, r.pending = true, append(r.pending, name)
	}
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// changed and reachabilityChanged run under the detector's lock, so they leave the delivery to run.
func (r *roster) changed(c membership.Change) {
	r.update(c.Member.Name, func(m *member) {
		m.state, m.unreachable = c.Member.State, c.Member.Unreachable
		switch c.Kind {
		case membership.ChangeFailed, membership.ChangeLeft:
			m.departure = Departure{Left: c.Kind == membership.ChangeLeft, Reason: c.Reason}
		case membership.ChangeRemoved:
			m.state = 0
		}
	})
}

func (r *roster) reachabilityChanged(c membership.Reachability) {
	r.update(c.Member.Name, func(m *member) { m.unreachable = c.Member.Unreachable })
}

// reported takes one of upstream's events and delivers its result before it returns, as programs expect after Join.
func (r *roster) reported(n *Node, listed bool) {
	r.delivery.Lock()
	defer r.delivery.Unlock()
	r.update(n.Name, func(m *member) {
		if m.node, m.listed = clone(n), listed; n.Name == r.self {
			r.own = n
		}
	})
	r.detector.Drain()
	r.deliver(n.Name)
}

// claimed notes that a second address has announced a member's name.
func (r *roster) claimed(other *Node) {
	if ip, ok := netip.AddrFromSlice(other.Addr); ok && other.Name != r.self && r.claimLife > 0 {
		r.update(other.Name, func(m *member) { m.claim, m.claimAt = netip.AddrPortFrom(ip.Unmap(), other.Port), time.Now() })
	}
}

// run delivers the changes that the detector makes by itself, until it stops.
func (r *roster) run() {
	for stopped := r.detector.Context(); ; {
		select {
		case <-r.wake:
		case <-stopped.Done():
			return
		}
		r.mu.Lock()
		names := r.pending
		r.pending = nil
		r.mu.Unlock()
		for _, name := range names {
			if claim := r.dequeue(name); claim.IsValid() {
				r.detector.Replace(name, claim)
			}
			r.delivery.Lock()
			if stopped.Err() == nil {
				r.deliver(name)
			}
			r.delivery.Unlock()
		}
	}
}

// dequeue takes the member off the queue. If it no longer answers, dequeue returns the address that has claimed its
// name.
func (r *roster) dequeue(name string) (claim netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.members[name]
	if m == nil {
		return claim
	}
	m.queued = false
	if (m.unreachable || m.state == membership.Failed) && time.Since(m.claimAt) < r.claimLife {
		claim, m.claim = m.claim, netip.AddrPort{}
	}
	return claim
}

// deliver brings the program's list up to date for one member. The caller holds delivery.
func (r *roster) deliver(name string) {
	for notify := r.step(name); notify != nil; notify = r.step(name) {
		notify()
	}
}

// step makes the next change to the program's list and returns the call that reports it, or nil if none is due.
func (r *roster) step(name string) (notify func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, was := r.members[name], r.shown[name]
	switch {
	case m == nil:
	case was != nil && (!m.up() || !was.Addr.Equal(m.node.Addr) || was.Port != m.node.Port):
		if m.up() {
			m.departure = Departure{Reason: "its name is now in use at " + m.node.Address()}
		}
		delete(r.shown, name)
		m.shownUnreachable = false
		return r.event(EventDelegate.NotifyLeave, was)
	case !m.up():
		if m.state == 0 && name != r.self {
			delete(r.members, name)
		}
	case was == nil && !m.listed: // the detector is ahead of reported, which brings the new address
	case was == nil:
		r.shown[name] = m.node
		return r.event(EventDelegate.NotifyJoin, m.node)
	case was != m.node:
		if r.shown[name] = m.node; bytes.Equal(was.Meta, m.node.Meta) {
			return func() {}
		}
		return r.event(EventDelegate.NotifyUpdate, m.node)
	case m.unreachable != m.shownUnreachable && r.onUnreachable != nil:
		unreachable := m.unreachable
		m.shownUnreachable = unreachable
		return func() { r.onUnreachable(clone(was), unreachable) }
	}
	return nil
}

func (r *roster) event(method func(EventDelegate, *Node), n *Node) func() {
	return func() {
		if events := r.conf.Events; events != nil {
			method(events, clone(n))
		}
	}
}

func (r *roster) nodes() []*Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	nodes := make([]*Node, 0, len(r.shown))
	for _, n := range r.shown {
		if n = clone(n); n.Name == r.self && r.updates == 0 {
			n.Meta = slices.Clone(r.own.Meta)
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func (r *roster) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.shown)
}

// local returns nil if the program's own AliveDelegate or CIDRsAllowed has rejected this member.
func (r *roster) local() *Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.own
}

func (r *roster) countUpdates(delta int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.updates += delta
}

func (r *roster) departure(name string) (Departure, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.members[name]; m != nil && r.shown[name] == nil && m.departure != (Departure{}) {
		return m.departure, true
	}
	return Departure{}, false
}

func clone(n *Node) *Node {
	c := *n
	c.Addr, c.Meta = slices.Clone(n.Addr), slices.Clone(n.Meta)
	return &c
}
