package memberlist

import (
	"bytes"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	upstream "github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/wait"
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
	claimLife     time.Duration  // how long a claim to a name counts; 0 if claims are ignored
	detector      *swim.Detector // nil if upstream runs alone
	healing       bool
	ctx           context.Context // ends at Shutdown
	stop          context.CancelFunc
	wake          chan struct{} // holds a token while pending is not empty

	delivery sync.Mutex // serializes the program's callbacks

	mu      sync.Mutex
	members map[string]*member // guarded by mu
	shown   map[string]*Node   // guarded by mu; the program's list, whose nodes are immutable
	pending []string           // guarded by mu; members whose change may not have been delivered
	order   []string           // guarded by mu; the names in shown as Members returns them, or nil after a join or leave
	stale   map[string]bool    // guarded by mu; members whose versions upstream may have changed
	left    bool               // guarded by mu; Leave was called, after which the detector probes nobody

	// own is this member's entry in upstream's table, through which programs set their metadata without a delegate.
	// Upstream writes that field only in UpdateNode, so it may be read while updates is 0.
	own     *Node // guarded by mu
	updates int   // guarded by mu; calls of UpdateNode in progress
}

type member struct {
	node   *Node // as upstream last reported it; immutable
	entry  *Node // in upstream's table; guarded by upstream's node lock
	listed bool  // upstream holds it alive or suspect

	state       membership.State // 0 if the detector does not track it, as for an overlong name
	unreachable bool
	departure   Departure

	rejected  *Node // its last announcement, if the program's AliveDelegate has rejected that
	forgotten bool  // by Forget
	snapshot  *Node // the copy that Members returns

	shownUnreachable bool
	queued           bool // it is in pending

	claim   netip.AddrPort // another address that has announced this name
	claimAt time.Time
}

// up reports whether the member belongs on the program's list. The caller holds mu.
func (r *roster) up(m *member) bool {
	if m.state == 0 {
		return m.listed
	}
	if upstreamDecides := r.left || m.rejected != nil; upstreamDecides && !m.listed {
		return false
	}
	return m.node != nil && (m.state == membership.Alive || m.state == membership.Suspect)
}

func newRoster(conf *Config, opts Options) *roster {
	r := &roster{
		conf: conf, self: conf.Name, onUnreachable: opts.OnUnreachable, wake: make(chan struct{}, 1),
		members: map[string]*member{}, shown: map[string]*Node{}, stale: map[string]bool{},
		healing: !opts.DisableHealing,
	}
	r.ctx, r.stop = context.WithCancel(context.Background())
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
	r.enqueue(name, m)
}

// enqueue queues a member for run. The caller holds mu.
func (r *roster) enqueue(name string, m *member) {
	if !m.queued {
		m.queued, r.pending = true, append(r.pending, name)
	}
	wait.Signal(r.wake)
}

// changed and reachabilityChanged run under the detector's lock, so they leave the delivery to run.
func (r *roster) changed(c membership.Change) {
	r.update(c.Member.Name, func(m *member) {
		m.state, m.unreachable = c.Member.State, c.Member.Unreachable
		switch c.Kind {
		case membership.ChangeFailed, membership.ChangeLeft:
			if !c.Member.ForcedOut { // Forget does not change why it is gone
				m.departure = Departure{Left: c.Kind == membership.ChangeLeft, Reason: c.Reason}
			}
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
		if listed {
			m.rejected = nil
		}
		if m.node, m.entry, m.listed = clone(n), n, listed; n.Name == r.self {
			r.own = n
		}
	})
	if r.detector != nil {
		r.detector.Drain()
	}
	r.deliver(n.Name)
}

// leave lets upstream decide from now on who has failed.
func (r *roster) leave() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.left = true
	for name, m := range r.members {
		r.enqueue(name, m)
	}
}

// claimed notes that a second address has announced a member's name.
func (r *roster) claimed(other *Node) {
	if ip, ok := netip.AddrFromSlice(other.Addr); ok && other.Name != r.self && r.claimLife > 0 {
		r.update(other.Name, func(m *member) { m.claim, m.claimAt = netip.AddrPortFrom(ip.Unmap(), other.Port), time.Now() })
	}
}

// run delivers the changes for which upstream has no event, until Shutdown.
func (r *roster) run(list *upstream.Memberlist) {
	for {
		select {
		case <-r.wake:
		case <-r.ctx.Done():
			return
		}
		r.refreshVersions(list)
		r.mu.Lock()
		names := r.pending
		r.pending = nil
		r.mu.Unlock()
		for _, name := range names {
			if claim := r.dequeue(name); claim.IsValid() {
				r.detector.Replace(name, claim)
			}
			r.delivery.Lock()
			if r.ctx.Err() == nil {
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
	case was != nil && (!r.up(m) || !sameAddress(was, m.node)):
		if r.up(m) {
			m.departure = Departure{Reason: "its name is now in use at " + m.node.Address()}
		} else if m.departure == (Departure{}) {
			m.departure = Departure{Reason: "memberlist declared it dead"}
		}
		delete(r.shown, name)
		r.order, m.shownUnreachable = nil, false
		return r.event(EventDelegate.NotifyLeave, was)
	case !r.up(m):
		if m.state == 0 && name != r.self {
			delete(r.members, name)
		}
	case was == nil && !m.listed: // the detector is ahead of reported, which brings the new address
	case was == nil && m.rejected != nil: // the detector has seen a refutation that upstream ignored
	case was == nil:
		r.shown[name], r.order = m.node, nil
		m.forgotten, m.departure = false, Departure{}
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
	if r.order == nil {
		r.order = slices.Sorted(maps.Keys(r.shown))
		if i, listed := slices.BinarySearch(r.order, r.self); listed { // upstream has it last after a first join
			r.order = append(slices.Delete(r.order, i, i+1), r.self)
		}
	}
	nodes := make([]*Node, len(r.order))
	for i, name := range r.order {
		m, current := r.members[name], *r.shown[name]
		if name == r.self && r.updates == 0 {
			current.Meta = r.own.Meta
		}
		if m.snapshot == nil || !same(m.snapshot, &current) { // the member has changed, or a caller has edited the copy
			m.snapshot = clone(&current)
		}
		nodes[i] = m.snapshot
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

func sameAddress(a, b *Node) bool { return a.Addr.Equal(b.Addr) && a.Port == b.Port }

func same(a, b *Node) bool {
	identity := a.Name == b.Name && sameAddress(a, b)
	content := a.State == b.State && versions(a) == versions(b) && bytes.Equal(a.Meta, b.Meta)
	return identity && content
}
