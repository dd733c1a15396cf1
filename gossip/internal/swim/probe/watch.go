package probe

import (
	"context"
	"errors"
	"net/netip"
	"syscall"
	"time"

	"heartbeat/gossip/internal/base/health"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// Each node holds an idle TCP connection to its successor in the ring, as JGroups' FD_SOCK does. When a process dies,
// its kernel closes its connections, and both neighbors probe it at once. The end of a connection accuses nobody, so a
// NAT or firewall that drops it costs one ping.

// Watcher is a transport that can hold such connections.
type Watcher interface {
	// Watch holds a connection until it ends or ctx does. It returns an error if it cannot connect.
	Watch(ctx context.Context, addr netip.AddrPort, timeout time.Duration) error
	// SetWatchEnded sets a function that is called when a peer ends its connection to this node.
	SetWatchEnded(func())
}

// maxWatchBackoff is the longest wait between attempts to connect, in probe intervals.
const maxWatchBackoff = 64

// Watch holds the connection to the current successor until ctx ends. accepts reports whether a member's release
// accepts such connections.
func (r *Ring) Watch(ctx context.Context, w Watcher, accepts func(name string) bool) {
	predecessorGone := make(chan struct{}, 1)
	w.SetWatchEnded(func() { wait.Signal(predecessorGone) })
	var watched membership.Member
	stop := func() {}
	defer func() { stop() }()
	for {
		next, ok, calm := watched, false, r.health.Level() < health.Busy
		r.distance.Store(0) // before the view is read, so that no later change is missed
		if calm {
			next, ok = Successor(r.name, r.node.View().All())
		}
		if ok {
			r.distance.Store(r.distanceTo(next.Name))
		}
		restarted := next.Incarnation != watched.Incarnation && r.backingOff.Load()
		var retry <-chan time.Time
		switch {
		case !calm: // the successor changes with every accusation and refutation
			retry = time.After(r.interval)
		case next.Name == watched.Name && next.Addr == watched.Addr && !restarted:
		default:
			stop()
			if watched = next; ok && accepts(next.Name) {
				holding, cancel := context.WithCancel(ctx)
				stop = cancel
				r.node.Go(func(context.Context) { r.hold(holding, w, next) })
			}
		}
		select {
		case <-predecessorGone:
			if m, ok := Predecessor(r.name, r.node.View().All()); ok {
				r.closed[0].Store(&closure{m.Name, time.Now()})
				r.node.Go(func(ctx context.Context) { r.probeSoon(ctx, m.Name) })
			}
		case <-r.changed:
		case <-retry:
		case <-ctx.Done():
			return
		}
		wait.For(ctx, r.interval/20) // bounds the work that many changes or a hostile peer can cause
	}
}

// MemberChanged makes Watch look for a new successor, unless the member lies beyond a connected one. Most members do,
// and each search costs a copy of the view and a timer. It does not block.
func (r *Ring) MemberChanged(name string) {
	if r == nil {
		return
	}
	successor := r.distance.Load()
	beyond := successor != 0 && r.distanceTo(name) > successor
	if !beyond || r.backingOff.Load() {
		wait.Signal(r.changed)
	}
}

func (r *Ring) distanceTo(name string) uint64 { return place(name) - place(r.name) }

// hold connects to the member again whenever the connection ends, with a backoff if connections do not last.
func (r *Ring) hold(ctx context.Context, w Watcher, m membership.Member) {
	for backoff := r.interval; ctx.Err() == nil && !r.node.Left(); backoff = min(2*backoff, maxWatchBackoff*r.interval) {
		began := time.Now()
		r.backingOff.Store(false)
		err := w.Watch(ctx, m.Addr, 3*r.interval)
		if ctx.Err() != nil {
			return
		}
		r.backingOff.Store(true)
		if time.Since(began) > maxWatchBackoff*r.interval {
			backoff = r.interval
		}
		if err == nil {
			r.closed[1].Store(&closure{m.Name, time.Now()})
		}
		if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
			r.probeSoon(ctx, m.Name)
		}
		wait.For(ctx, backoff)
	}
}

// probeSoon waits a moment first, because a dying process may close its UDP socket after its connections.
func (r *Ring) probeSoon(ctx context.Context, name string) {
	if wait.For(ctx, r.interval/100) && !r.node.Left() {
		if m, ok := r.node.View().Member(name); ok && m.State == membership.Alive {
			r.node.Probe(m)
		}
	}
}

// closure is the end of a connection with a neighbor.
type closure struct {
	member string
	at     time.Time
}

// JustClosed reports whether the connection with that neighbor ended within the last half interval.
func (r *Ring) JustClosed(member string) bool {
	for i := 0; r != nil && i < len(r.closed); i++ {
		if c := r.closed[i].Load(); c != nil && c.member == member && time.Since(c.at) < r.interval/2 {
			return true
		}
	}
	return false
}
